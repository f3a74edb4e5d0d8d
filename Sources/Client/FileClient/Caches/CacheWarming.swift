import APIDocuments
import HTTPSyntax
import Primitives

/// Has a cache node fetch files into its disk tier. No content reaches the client.
package struct CacheWarming: Sendable {
    /// How much of a file one signed URL is used for, so that it can't expire meanwhile.
    private static let bytesPerURL: UInt64 = 256 << 20

    private let client: FileClient
    private let node: EdgeAddress

    /// Returns `nil` if `node` is `nil` and the edges have assigned none to the client.
    package init?(_ client: FileClient, node: EdgeAddress?) {
        guard let node = node ?? client.edges.cache.assigned else { return nil }
        self.client = client
        self.node = node
    }

    /// Warms the object `path.key`, and every object in the folder of that name.
    ///
    /// A failure of one object is reported and counted in `progress`, and the others continue.
    ///
    /// - Throws: `.noSuchObject`, or an error that would affect all objects.
    package func run(
        _ path: RemotePath, progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        var options = FileClientOptions(edges: [self.node], .none)
        options.onRetry = self.client.options.onRetry
        options.http = self.client.options.http
        let node = EdgeClient(
            self.client.environment, loop: self.client.edges.loop, options: options,
            security: self.client.edges.security)
        defer { node.close() }
        let transfer = Transfer(progress: progress, report: report)
        try await self.client.forEachObject(at: path, transfer) {
            (object) async throws(FileClientError) in
            let remote = path.with(key: object.key)
            if remote.isFolder { return progress.excluded(bytes: object.sizeBytes) }
            for start in stride(from: 0, to: object.sizeBytes, by: Int(Self.bytesPerURL)) {
                let range = start..<min(start + Self.bytesPerURL, object.sizeBytes)
                try await self.warm(range, of: remote, at: node, progress)
            }
            progress.finished()
        }
    }

    private func warm(
        _ range: Range<UInt64>, of path: RemotePath, at node: EdgeClient,
        _ progress: TransferProgress
    ) async throws(FileClientError) {
        let target = Array(try await self.client.store(of: path).signedTarget(of: path).utf8)
        let starts = stride(
            from: range.lowerBound, to: range.upperBound, by: Int(BlockHashes.blockBytes))
        _ = try await self.client.withPermits(Array(starts)) {
            (start) async throws(FileClientError) in
            let end = min(start + BlockHashes.blockBytes, range.upperBound)
            var request = EdgeRequest(.get, path)
            request.rawPath = target
            request.headers = [("prefer", "warm"), ("range", "bytes=\(start)-\(end - 1)")]
            let response = try await node.fetch(request)
            // Anything but a cache node ignores the preference, and sends the bytes.
            guard response.body.isEmpty else { throw .malformedResponse(subject: "\(self.node)") }
            progress.moved(Int(end - start))
        }
    }
}
