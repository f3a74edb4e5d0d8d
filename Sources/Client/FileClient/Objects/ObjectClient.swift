import Formats
import HTTPSyntax
import Primitives

/// Reads and changes buckets and objects over S3. Transfers of files use the protocol only through
/// this type and `MultipartUpload`.
package struct ObjectClient: Sendable {
    let edges: EdgeClient

    /// Asks an edge for the checksums besides the entity tag.
    static let checksumMode = (name: "x-amz-checksum-mode", value: "ENABLED")

    /// For paths that S3 does not reach.
    var drives: DriveClient { DriveClient(edges: self.edges) }

    static func query(of version: String?) -> [(String, String)] {
        version.map { [("versionId", $0)] } ?? []
    }

    // MARK: - Buckets

    /// All buckets that the access key may see.
    package func buckets() async throws(FileClientError) -> [ListedBucket] {
        let answer = try await self.edges.fetch(.buckets)
        guard let document = answer.document, document.name == "ListAllMyBucketsResult"
        else { throw .malformedAnswer(subject: EdgeRequest.buckets.subject) }
        return (document.first("Buckets")?.all("Bucket") ?? []).map {
            ListedBucket(
                name: $0.first("Name")?.text ?? "", created: $0.first("CreationDate")?.text ?? "")
        }
    }

    /// Creates the bucket of a path if it does not exist. Drives exist.
    package func ensureBucket(of path: RemotePath) async throws(FileClientError) {
        if path.home == .bucket { try await self.ensureBucket(path.bucket) }
    }

    /// Creates the bucket if it does not exist. Returns whether it did so. If the access key may
    /// not see the bucket, the first write fails.
    @discardableResult
    package func ensureBucket(_ bucket: String) async throws(FileClientError) -> Bool {
        let path = RemotePath(bucket: bucket)
        var look = EdgeRequest(.head, path)
        look.acceptedRefusals = [.notFound, .forbidden]
        guard try await self.edges.fetch(look).head.status == .notFound else { return false }
        // Another client may create it at the same time, which is fine if we may write to it.
        var make = EdgeRequest(.put, path)
        make.acceptedRefusals = [.conflict]
        let status = try await self.edges.fetch(make).head.status
        guard status == .conflict else { return true }
        _ = try await self.edges.fetch(EdgeRequest(.head, path))
        return false
    }

    // MARK: - Listings and properties

    /// One page of the keys that begin with `path.key`, in order.
    ///
    /// - Parameters:
    ///   - delimiter: keys that continue after it are listed as one common prefix.
    ///   - token: `next` of the previous page; nil for the first.
    ///   - needsHashes: whether files of drives need their content hashes. Then they may come in another order.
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
            ("max-keys", "\(TransferBounds.pageKeys)"), ("prefix", path.key),
        ]
        if let delimiter { query.append(("delimiter", delimiter)) }
        if let token { query.append(("continuation-token", token)) }
        var request = EdgeRequest(.get, path.with(key: ""), query: query)
        request.subject = path.description
        let answer = try await self.edges.fetch(request)
        guard let document = answer.document, let page = ListingPage(document),
            page.next == nil || page.next != token
        else { throw .malformedAnswer(subject: path.description) }
        return page
    }

    /// Whether there are objects in a folder of that name.
    package func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool {
        guard path.home != .sharedDrive else {
            return try await self.drives.file(at: path)?.isFolder ?? false
        }
        return try await !self.list(path.with(key: path.folderPrefix)).objects.isEmpty
    }

    /// The object with exactly this key; nil if there is none, or if the access key may not read
    /// it. Responses to HEAD have no reason; the next request returns it.
    func head(_ path: RemotePath) async throws(FileClientError) -> ListedObject? {
        var request = EdgeRequest(.head, path)
        // The files API answers with a conflict for a folder.
        request.acceptedRefusals = [.notFound, .forbidden, .conflict]
        let head = try await self.edges.fetch(request).head
        guard head.status.isSuccess else { return nil }
        guard let size = head.statedLength else {
            throw .malformedAnswer(subject: path.description)
        }
        return ListedObject(
            key: path.key, sizeBytes: size, lastModified: head.headers.text("last-modified") ?? "",
            etag: head.headers.text("etag") ?? "")
    }

    /// The properties of the object with exactly this key; nil if there is none.
    ///
    /// - Parameter version: nil: the current one.
    package func facts(
        _ path: RemotePath, version: String? = nil
    ) async throws(FileClientError) -> ObjectFacts? {
        var request = EdgeRequest(.head, path, query: Self.query(of: version))
        request.headers = [Self.checksumMode]
        request.acceptedRefusals = [.notFound, .conflict]
        let head = try await self.edges.fetch(request).head
        guard head.status.isSuccess else { return nil }
        guard var facts = ObjectFacts(path, version: version, head) else {
            throw .malformedAnswer(subject: path.description)
        }
        // A file that came in chunks has no SHA-256 of the whole, but the hash that drives keep.
        if facts.check.isNone, path.home != .bucket, version == nil,
            let file = try await self.drives.file(at: path), file.sizeBytes == facts.sizeBytes,
            let hash = file.contentHash, let check = ContentCheck(hash, sizeBytes: file.sizeBytes)
        {
            facts.check = check
        }
        return facts
    }

    /// Counts the objects in each folder below `path`, to a depth, and in all of them. Passes each
    /// folder to `show` as soon as it is counted, and the total last. Ends if `show` returns false.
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
            guard let object = try await self.head(path) else { throw .nothingThere(path) }
            _ = show(Usage(name: object.key, objects: 1, sizeBytes: object.sizeBytes))
            return
        }
        for usage in count.finish() {
            guard show(usage) else { return }
        }
    }
}
