import Formats
import HTTPSyntax
import Primitives

extension ObjectClient {
    /// The maximum size of an object that is copied between buckets in a single request.
    private static let wholeCopyLimitBytes: UInt64 = 64 << 20
    private static let copyPartBytes: UInt64 = 64 << 20

    /// Copies an object on the server, provided that it still has this ETag.
    func copy(
        _ source: RemotePath, etag: String, sizeBytes: UInt64, to target: RemotePath
    ) async throws(FileClientError) {
        if source.isFolder, sizeBytes == 0, target.isFolder {
            return try await self.copyFolder(source, to: target)
        }
        // A copy within a bucket shares the data, so its size doesn't matter.
        guard source.bucket == target.bucket || sizeBytes <= Self.wholeCopyLimitBytes else {
            return try await self.copyInParts(source, etag: etag, to: target)
        }
        var request = EdgeRequest(.put, target)
        request.headers = Self.copyHeaders(source, etag: etag)
        request.subject = source.description
        _ = try await self.expectingSameVersion(of: source, request)
    }

    /// Copies an empty folder. Drives list one as a key, but can't copy it by that key. In a bucket
    /// such a key is an ordinary object.
    private func copyFolder(
        _ source: RemotePath, to target: RemotePath
    ) async throws(FileClientError) {
        var request = EdgeRequest(.put, target)
        request.headers = [("x-amz-copy-source", Self.copySource(source))]
        request.acceptedRefusals = [.notFound]
        if try await self.edges.fetch(request).head.status.isSuccess { return }
        try await self.put(bytes: [], as: target)
    }

    /// Copies an object between buckets. The edge has to re-encrypt the data, so it is copied in
    /// parts to keep each request short.
    private func copyInParts(
        _ source: RemotePath, etag: String, to target: RemotePath
    ) async throws(FileClientError) {
        guard let metadata = try await self.metadata(source) else { throw .noSuchObject(source) }
        guard metadata.etag == etag else { throw .changedWhileRead(source) }
        let plan = PartPlan(sizeBytes: metadata.sizeBytes, wanted: Self.copyPartBytes)
        let partSizeHeader = "\(PartPlan.partSizeHeader)"
        let headers =
            metadata.headers.filter { $0.name != partSizeHeader }
            + (metadata.contentType.map { [("content-type", $0)] } ?? [])
        let upload = try await self.openUpload(
            of: target, partBytes: plan.partBytes, headers: headers)
        do throws(FileClientError) {
            var parts: [UploadedPart] = []
            for index in 0..<plan.partCount {
                let range = plan.range(index)
                var request = upload.request(forPart: index + 1)
                request.subject = source.description
                let bytes = "bytes=\(range.lowerBound)-\(range.upperBound - 1)"
                request.headers = Self.copyHeaders(source, etag: etag)
                request.headers.append(("x-amz-copy-source-range", bytes))
                let response = try await self.expectingSameVersion(of: source, request)
                parts.append(
                    UploadedPart(
                        number: index + 1, etag: try response.parse { $0.first("ETag")?.text },
                        sizeBytes: UInt64(range.count), sha256: ""))
            }
            try await upload.complete(parts)
        } catch {
            await upload.abandon()
            throw error
        }
    }

    /// Makes a copy of an old version the current one.
    func copy(version: String, of path: RemotePath) async throws(FileClientError) {
        var request = EdgeRequest(.put, path)
        request.headers = [
            ("x-amz-copy-source", Self.copySource(path) + "?versionId=\(version)")
        ]
        _ = try await self.edges.fetch(request)
    }

    private static func copyHeaders(
        _ source: RemotePath, etag: String
    ) -> [(name: String, value: String)] {
        [
            ("x-amz-copy-source", Self.copySource(source)),
            ("x-amz-copy-source-if-match", etag),
        ]
    }

    private static func copySource(_ source: RemotePath) -> String {
        String(repairing: PercentCoding.encode("/\(source)".utf8, keepingSlashes: true))
    }

    func expectingSameVersion(
        of source: RemotePath, _ request: EdgeRequest
    ) async throws(FileClientError) -> EdgeResponse {
        do { return try await self.edges.fetch(request) } catch {
            if case .refused(let refusal, _) = error, refusal.status == 412 {
                throw .changedWhileRead(source)
            }
            throw error
        }
    }
}
