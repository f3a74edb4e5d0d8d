import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// An S3 client for buckets and objects. File transfers use S3 only through this type and
/// `MultipartUpload`. `metadata` and `read` are plain HTTP, and also work on a drive's files.
///
/// Requests throw `FileClientError.refused` if an edge rejects them, and `.retriesExhausted` if
/// every attempt fails.
package struct ObjectClient: Sendable {
    let edges: EdgeClient

    /// The header that requests checksums in addition to the ETag.
    static let checksumMode = (name: "x-amz-checksum-mode", value: "ENABLED")

    /// The client for the files API.
    var drives: DriveClient { DriveClient(edges: self.edges) }

    static func query(of version: String?) -> [(String, String)] {
        version.map { [("versionId", $0)] } ?? []
    }

    // MARK: - Buckets

    /// Returns all buckets that the caller can see.
    package func buckets() async throws(FileClientError) -> [ListedBucket] {
        var request = EdgeRequest(.get, RemotePath(bucket: ""))
        request.subject = "list of buckets"
        let document = try await self.edges.fetch(request).document(named: "ListAllMyBucketsResult")
        return (document.first("Buckets")?.all("Bucket") ?? []).map {
            ListedBucket(
                name: $0.first("Name")?.text ?? "", created: $0.first("CreationDate")?.text ?? "")
        }
    }

    /// Creates the bucket if it doesn't exist, and returns whether it did. A lack of access is not
    /// detected here, but by the first write.
    @discardableResult
    package func ensureBucket(_ bucket: String) async throws(FileClientError) -> Bool {
        let path = RemotePath(bucket: bucket)
        var look = EdgeRequest(.head, path)
        look.acceptedRefusals = [.notFound, .forbidden]
        guard try await self.edges.fetch(look).head.status == .notFound else { return false }
        // Another client may create it concurrently, which is fine if we have access to it.
        var make = EdgeRequest(.put, path)
        make.acceptedRefusals = [.conflict]
        let status = try await self.drives.fetchConfirming(make).head.status
        guard status == .conflict else { return true }
        // This throws if the bucket that now exists is not accessible.
        _ = try await self.edges.fetch(EdgeRequest(.head, path))
        return false
    }

    // MARK: - Listings and properties

    /// Returns one page of the keys that start with `path.key`.
    ///
    /// - Parameters:
    ///   - delimiter: Keys that contain it after the prefix are grouped into common prefixes.
    ///   - token: The previous page's `next`, or `nil` for the first page.
    package func list(
        _ path: RemotePath, delimiter: String? = nil, after token: String? = nil
    ) async throws(FileClientError) -> ListingPage {
        var query = [
            ("list-type", "2"), ("encoding-type", "url"),
            ("max-keys", "\(TransferBounds.pageKeys)"), ("prefix", path.key),
        ]
        if let delimiter { query.append(("delimiter", delimiter)) }
        if let token { query.append(("continuation-token", token)) }
        var request = EdgeRequest(.get, path.with(key: ""), query: query)
        request.subject = path.description
        let page = try await self.edges.fetch(request).parse { ListingPage($0) }
        if let token, page.next == token { throw .malformedResponse(subject: path.description) }
        return page
    }

    /// Returns whether the path is a folder, which in a bucket means a prefix with objects.
    package func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool {
        try await !self.list(path.with(key: path.folderPrefix)).objects.isEmpty
    }

    /// Returns the object with exactly this key, or `nil` if it is missing or access is denied. A
    /// HEAD response has no error body, so the next request reports the reason.
    func head(_ path: RemotePath) async throws(FileClientError) -> RemoteObject? {
        var request = EdgeRequest(.head, path)
        request.acceptedRefusals = [.notFound, .forbidden]
        let head = try await self.edges.fetch(request).head
        guard head.status.isSuccess else { return nil }
        guard let size = head.contentLength else {
            throw .malformedResponse(subject: path.description)
        }
        return RemoteObject(
            key: path.key, sizeBytes: size, lastModified: head.headers.text("last-modified") ?? "",
            etag: head.headers.text("etag") ?? "")
    }

    /// Returns the metadata of the object with exactly this key, or `nil` if it doesn't exist.
    ///
    /// - Parameter version: The version, or `nil` for the current one.
    package func metadata(
        _ path: RemotePath, version: String? = nil
    ) async throws(FileClientError) -> ObjectMetadata? {
        var request = EdgeRequest(.head, path, query: Self.query(of: version))
        request.headers = [Self.checksumMode]
        // The files API responds with 409 for a folder.
        request.acceptedRefusals = [.notFound, .conflict]
        let head = try await self.edges.fetch(request).head
        guard head.status.isSuccess else { return nil }
        guard let metadata = ObjectMetadata(path, version: version, head) else {
            throw .malformedResponse(subject: path.description)
        }
        return metadata
    }
}
