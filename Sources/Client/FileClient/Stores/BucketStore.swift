import IORuntime
import Primitives

/// Buckets, over S3. A small object takes one request, and a large one is transferred in parts.
struct BucketStore: RemoteStore {
    private static let signedSeconds: Int64 = 3_600

    let client: FileClient

    /// The size up to which an object is transferred in a single request.
    private var maxWholeBytes: UInt64 { self.client.options.partBytes ?? PartPlan.wholeLimitBytes }

    func list(
        _ path: RemotePath, isDeep: Bool, take: (ListingPage) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        var token: String?
        repeat {
            let page = try await self.objects.list(
                path, delimiter: isDeep ? nil : "/", after: token)
            token = try await take(page) ? page.next : nil
        } while token != nil
    }

    func object(at path: RemotePath) async throws(FileClientError) -> RemoteObject? {
        try await self.objects.head(path)
    }

    func metadata(
        _ path: RemotePath, version: String?
    ) async throws(FileClientError) -> ObjectMetadata? {
        try await self.objects.metadata(path, version: version)
    }

    func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool {
        try await self.objects.isFolder(path)
    }

    func prepare(_ path: RemotePath) async throws(FileClientError) {
        try await self.objects.ensureBucket(path.bucket)
    }

    func createFolder(_ path: RemotePath) async throws(FileClientError) {
        try await self.put(bytes: [], as: path)
    }

    func copy(
        _ object: RemoteObject, at source: RemotePath, to target: RemotePath
    ) async throws(FileClientError) {
        try await self.objects.copy(
            source, etag: object.etag, sizeBytes: object.sizeBytes, to: target)
    }

    func remove(_ object: RemoteObject, at path: RemotePath) async throws(FileClientError) {
        try await self.objects.remove(path, etag: object.etag)
    }

    func signedTarget(of path: RemotePath) async throws(FileClientError) -> String {
        let options = SignedURLOptions(path, expiresInSeconds: Self.signedSeconds)
        return try await self.client.signedURLs.create(options).target
    }

    // MARK: - Uploads

    func put(bytes: [UInt8], as object: RemotePath) async throws(FileClientError) {
        try await self.objects.put(bytes: bytes, as: object)
    }

    func uploadInBatches(_ plan: UploadPlan, _: Transfer) -> [PlannedUpload] { plan.uploads }

    func upload(
        _ path: String, as object: RemotePath, keepsTime: Bool, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let source = try await UploadSource(path, self.client.environment, progress)
        let attributes = UploadAttributes(source.status, keepsTime: keepsTime)
        if case .file(let section) = source.content, source.sizeBytes > self.maxWholeBytes {
            return try await BucketUpload(
                section.file, at: path, source.status, as: object, headers: attributes.headers,
                self.client, progress
            ).sendParts()
        }
        try await source.send(in: self.client.permits) { () async throws(FileClientError) in
            try await self.objects.put(source, as: object, attributes)
        }
    }

    // MARK: - Downloads

    func downloadInBatches(_ files: [WantedFile], _: Transfer) -> [WantedFile] { files }

    func download(_ file: WantedFile, _ transfer: Transfer) async throws(FileClientError) {
        let (options, progress) = (transfer.options, transfer.progress)
        let isLarge = file.object.sizeBytes > self.maxWholeBytes
        guard isLarge || options.verifies || options.skipsUnchanged || options.keepsTimes else {
            try await self.downloadWhole(file, transfer)
            return progress.finished()
        }
        guard let metadata = try await self.objects.metadata(file.remote) else {
            throw .noSuchObject(file.remote)
        }
        let environment = self.client.environment
        let modified = options.keepsTimes ? metadata.modified : nil
        if options.skipsUnchanged, file.hasLocalFile,
            try await self.isSame(file.path, as: metadata, options)
        {
            try await environment.setModified(file.path, to: modified)
            return progress.foundUnchanged(bytes: metadata.sizeBytes)
        }
        if options.verifies, metadata.check.isNone { throw .noChecksum(file.remote) }
        if isLarge {
            try await self.downloadParts(of: metadata, as: file, transfer)
        } else {
            try await self.downloadWhole(file, transfer)
        }
        if options.verifies, try await !metadata.isContent(ofFile: file.path, environment) {
            throw .verificationFailed(path: file.path, file.remote)
        }
        try await environment.setModified(file.path, to: modified)
        progress.finished()
    }

    private func downloadParts(
        of object: ObjectMetadata, as file: WantedFile, _ transfer: Transfer
    ) async throws(FileClientError) {
        var download = BucketDownload(client: self.client, object: object)
        for round in 1... {
            do throws(FileClientError) {
                return try await download.save(as: file, object.flags, modified: nil, transfer)
            } catch .corrupted where round < TransferBounds.maxCorruptResponses {
                // The checksum doesn't say which part is wrong, so all are fetched again.
            }
        }
    }

    private func downloadWhole(
        _ file: WantedFile, _ transfer: Transfer
    ) async throws(FileClientError) {
        try await self.client.permits.holding { () async throws(FileClientError) in
            try await self.client.get(
                file.remote, as: file.name, in: file.directory, sync: transfer.options.syncs,
                progress: transfer.progress)
        }
    }

    /// Returns whether a local file has the object's content. If times are preserved, an object
    /// without a checksum is compared by size and modification time.
    private func isSame(
        _ path: String, as object: ObjectMetadata, _ options: TransferOptions
    ) async throws(FileClientError) -> Bool {
        if options.trustsTimes, let stamp = object.stamp,
            stamp.matches(try await self.client.environment.status(of: path))
        {
            return true
        }
        guard object.check.isNone, options.keepsTimes else {
            return try await object.isContent(ofFile: path, self.client.environment)
        }
        let status = try await self.client.environment.status(of: path)
        return status?.isDirectory == false && status?.sizeBytes == object.sizeBytes
            && status?.modified == object.modified
    }
}
