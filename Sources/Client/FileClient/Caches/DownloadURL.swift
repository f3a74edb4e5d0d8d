import APIDocuments
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// A signed URL of a file's version, with the hash that an edge gave for its content.
struct DownloadURL: Sendable {
    /// The path and query, which every edge and cache node accepts.
    let target: String
    let sizeBytes: UInt64
    /// See `BlockHashes.contentHash`. It is `nil` if the drive hasn't recorded it.
    let contentHash: [UInt8]?

    private init(_ signed: DownloadURLsDocument.Signed, subject: String) throws(FileClientError) {
        let parts = signed.url.splitBytes(separator: "/", maxSplits: 2)
        guard parts.count == 3 else { throw .malformedResponse(subject: subject) }
        self.target = "/\(parts[2])"
        self.sizeBytes = signed.content.size
        self.contentHash = signed.content.contentHash.flatMap { Hex.decode($0) }
    }

    /// Requests URLs for 1 to 1,000 versions in one drive, in order.
    ///
    /// - Parameter retries: Whether to keep trying after every edge has failed once.
    static func sign(
        _ versions: [DriveVersion], retries: Bool
    ) async throws(FileClientError) -> [Result<DownloadURL, EdgeRefusal>] {
        let first = versions[0]
        var request = API.createDownloadURLs.request(about: first.subject)
        request.headers = [("content-type", "application/json")]
        request.acceptsCompression = true
        request.triesEachEdgeOnce = !retries
        guard retries else { return try await Self.sign(versions, with: request) }
        return try await first.client.edges.inBatches(versions, of: request) {
            (versions, request) async throws(FileClientError) in
            try await Self.sign(versions, with: request)
        }
    }

    private static func sign(
        _ versions: [DriveVersion], with request: EdgeRequest
    ) async throws(FileClientError) -> [Result<DownloadURL, EdgeRefusal>] {
        let first = versions[0]
        let document = Requests.DownloadURLs(
            restoreGeneration: first.restoreGeneration,
            files: versions.map { .init(id: $0.file, versionID: $0.version) })
        let response = try await first.client.edges.fetch(request, body: document.json.bytes)
        let files = try response.document(of: API.createDownloadURLs).files
        guard files.count == versions.count else {
            throw .malformedResponse(subject: first.subject)
        }
        return try files.map { (file) throws(FileClientError) in
            switch file {
            case .success(let signed): .success(try DownloadURL(signed, subject: first.subject))
            case .failure(let problem): .failure(EdgeRefusal(problem))
            }
        }
    }

    /// Returns URLs for the client's cache node, with `nil` for versions that should come from an
    /// edge. It sends no request if the client has no usable cache node.
    static func forCacheNode(_ versions: [DriveVersion]) async -> [DownloadURL?] {
        if let cache = versions.first?.client.edges.cache, cache.isUsable {
            do {
                return try await Self.sign(versions, retries: false).map {
                    if case .success(let url) = $0 { url } else { nil }
                }
            } catch {
                // If the cause also affects the download from an edge, that reports it.
                cache.avoid()
            }
        }
        return versions.map { _ in nil }
    }
}

/// Keeps a version's URL for the cache node valid during a long download.
final class RenewedURL: Sendable {
    /// How long a URL is used. Where links are restricted, it may last only five minutes.
    private static let renewalInterval: Duration = .seconds(240)

    private let version: DriveVersion
    private let last = Mutex<(url: DownloadURL?, renewal: Instant)?>(nil)

    init(_ version: DriveVersion) { self.version = version }

    /// Returns the URL, or `nil` if the version should come from an edge.
    func current() async -> DownloadURL? {
        let edges = self.version.client.edges
        guard edges.cache.isUsable else { return nil }
        let now = edges.loop.now
        if let last = self.last.withLock({ $0 }), now < last.renewal { return last.url }
        let url = await DownloadURL.forCacheNode([self.version])[0]
        self.last.withLock { $0 = (url, now + Self.renewalInterval) }
        return url
    }

    /// Stops using the URL until it is renewed.
    func failed() { self.last.withLock { $0?.url = nil } }
}
