import Formats
import HTTPSyntax
import Primitives

/// An S3 client for buckets and objects. File transfers use S3 only through this type and
/// `MultipartUpload`.
///
/// Requests throw `FileClientError.refused` if an edge rejects them, and `.retriesExhausted` if
/// every attempt fails.
package struct ObjectClient: Sendable {
    let edges: EdgeClient

    /// The header that requests checksums in addition to the ETag.
    static let checksumMode = (name: "x-amz-checksum-mode", value: "ENABLED")

    /// The client for paths that are not reachable over S3.
    var drives: DriveClient { DriveClient(edges: self.edges) }

    static func query(of version: String?) -> [(String, String)] {
        version.map { [("versionId", $0)] } ?? []
    }

    // MARK: - Buckets

    /// Returns all buckets that the caller can see.
    package func buckets() async throws(FileClientError) -> [ListedBucket] {
        let response = try await self.edges.fetch(.buckets)
        guard let document = response.document, document.name == "ListAllMyBucketsResult"
        else { throw .malformedResponse(subject: EdgeRequest.buckets.subject) }
        return (document.first("Buckets")?.all("Bucket") ?? []).map {
            ListedBucket(
                name: $0.first("Name")?.text ?? "", created: $0.first("CreationDate")?.text ?? "")
        }
    }

    /// Creates the path's bucket if it doesn't exist. Does nothing for a drive.
    package func ensureBucket(of path: RemotePath) async throws(FileClientError) {
        if path.home == .bucket { try await self.ensureBucket(path.bucket) }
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
        _ = try await self.edges.fetch(EdgeRequest(.head, path))
        return false
    }

    // MARK: - Listings and properties

    /// Returns one page of the keys that start with `path.key`.
    ///
    /// - Parameters:
    ///   - delimiter: Keys that contain it after the prefix are grouped into common prefixes.
    ///   - token: The previous page's `next`, or `nil` for the first page.
    ///   - needsHashes: Whether to include the content hashes of files in drives. The keys may then
    ///     be unsorted.
    package func list(
        _ path: RemotePath, delimiter: String? = nil, after token: String? = nil,
        needsHashes: Bool = false
    ) async throws(FileClientError) -> ListingPage {
        guard path.home == .bucket || (path.home == .ownDrive && !needsHashes) else {
            let listing = DriveListing(self.drives, path, foldersAtOnce: needsHashes ? 8 : 1)
            return try await listing.page(isDeep: delimiter == nil, after: token)
        }
        var query = [
            ("list-type", "2"), ("encoding-type", "url"),
            ("max-keys", "\(TransferLimits.pageKeys)"), ("prefix", path.key),
        ]
        if let delimiter { query.append(("delimiter", delimiter)) }
        if let token { query.append(("continuation-token", token)) }
        var request = EdgeRequest(.get, path.with(key: ""), query: query)
        request.subject = path.description
        let response = try await self.edges.fetch(request)
        guard let document = response.document, let page = ListingPage(document),
            page.next == nil || page.next != token
        else { throw .malformedResponse(subject: path.description) }
        return page
    }

    /// Returns whether the path is a folder, which in a bucket means a prefix with objects.
    package func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool {
        guard path.home != .sharedDrive else {
            return try await self.drives.file(at: path)?.isFolder ?? false
        }
        return try await !self.list(path.with(key: path.folderPrefix)).objects.isEmpty
    }

    /// Returns the object with exactly this key, or `nil` if it is missing or access is denied. A
    /// HEAD response has no error body, so the next request reports the reason.
    func head(_ path: RemotePath) async throws(FileClientError) -> RemoteObject? {
        var request = EdgeRequest(.head, path)
        // The files API responds with 409 for a folder.
        request.acceptedRefusals = [.notFound, .forbidden, .conflict]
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
        request.acceptedRefusals = [.notFound, .conflict]
        let head = try await self.edges.fetch(request).head
        guard head.status.isSuccess else { return nil }
        guard var metadata = ObjectMetadata(path, version: version, head) else {
            throw .malformedResponse(subject: path.description)
        }
        // A file that was uploaded in chunks has no overall SHA-256, but has a content hash.
        if metadata.check.isNone, path.home != .bucket, version == nil,
            let file = try await self.drives.file(at: path), file.sizeBytes == metadata.sizeBytes,
            let hash = file.contentHash, let check = ContentCheck(hash, sizeBytes: file.sizeBytes)
        {
            metadata.check = check
        }
        return metadata
    }

    /// Totals the objects in each folder below `path`, down to `depth` levels. Passes each folder
    /// to `show` as soon as it is complete, and the grand total last. Stops if `show` returns
    /// `false`.
    ///
    /// - Throws: `.noSuchObject` if nothing matches and `path` is not a bucket.
    package func usage(
        of path: RemotePath, depth: Int, show: (Usage) -> Bool
    ) async throws(FileClientError) {
        let folder = path.with(key: path.folderPrefix)
        var count = UsageCount(
            path.key.isEmpty ? path.bucket : folder.key, prefix: folder.key, depth: depth)
        var token: String?
        var foundAny = false
        repeat {
            let page = try await self.list(folder, after: token)
            token = page.next
            foundAny = foundAny || !page.objects.isEmpty
            for object in page.objects {
                for usage in count.add(key: object.key, sizeBytes: object.sizeBytes) {
                    guard show(usage) else { return }
                }
            }
        } while token != nil
        if !foundAny, !path.isBucket {
            guard let object = try await self.head(path) else { throw .noSuchObject(path) }
            _ = show(Usage(name: object.key, objects: 1, sizeBytes: object.sizeBytes))
            return
        }
        for usage in count.finish() {
            guard show(usage) else { return }
        }
    }
}
