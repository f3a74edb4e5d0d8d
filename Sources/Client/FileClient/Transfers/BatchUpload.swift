import APIDocuments
import IORuntime
import Primitives

/// Uploads many small files to a drive, up to a thousand per request.
struct BatchUpload: Sendable {
    /// The drive, or a folder by ID.
    let drive: RemotePath
    let client: FileClient
    /// See `TransferOptions.keepsTimes`.
    let keepsTimes: Bool

    /// Sends one batch, and returns the files that were not confirmed as stored. Uploading them
    /// individually reveals why.
    func send(
        _ uploads: [PlannedUpload], _ progress: TransferProgress
    ) async throws(FileClientError) -> [PlannedUpload] {
        let (request, hashes) = await self.client.environment.blocking(.disk) {
            var request = BatchRequest()
            request.headers = [API.exactSpelling]
            let hashes = uploads.map { self.add($0, to: &request) }
            return (request, hashes)
        }
        var results: ArraySlice<Result<FileDocument?, EdgeRefusal>>
        do {
            results = try await request.send(
                about: self.drive.description, through: self.client.edges)[...]
        } catch {
            guard case .refused = error, !error.isFatal else { throw error }
            return uploads
        }
        var left: [PlannedUpload] = []
        for (upload, hash) in zip(uploads, hashes) {
            if let hash, case .success(let file?)? = results.popFirst(),
                file.contentHash == hash
            {
                progress.moved(Int(upload.sizeBytes))
                progress.finished()
            } else {
                left.append(upload)
            }
        }
        return left
    }

    /// Sends one symbolic link, which no other request can store.
    func send(link: PlannedUpload) async throws(FileClientError) {
        let subject = self.drive.with(key: link.key).description
        var request = BatchRequest()
        request.headers = [API.exactSpelling]
        _ = self.add(link, to: &request)
        switch try await request.send(about: subject, through: self.client.edges)[0] {
        case .failure(let refusal): throw .refused(refusal, subject: subject)
        case .success(let file):
            guard let file, link.isSame(as: file) == true else {
                throw .malformedResponse(subject: subject)
            }
        }
    }

    /// Reads a file into the request, which blocks.
    ///
    /// - Returns: The file's content hash, or `nil` if it is unreadable or its size has changed.
    private func add(_ upload: PlannedUpload, to request: inout BatchRequest) -> String? {
        let files = self.client.environment.files
        let path = self.drive.with(key: upload.key).description
        if let target = upload.linkTarget {
            let time = UploadAttributes(modified: self.keepsTimes ? upload.modified : nil)
            request.add(
                .init(action: "put", path: path, modifiedAt: time.modifiedAt, symlink: true),
                content: target)
            return Hex.encode(BlockHashes(bytes: target).contentHash)
        }
        do {
            guard let status = try files.status(upload.path), !status.isDirectory else {
                return nil
            }
            let content = try files.contents(of: upload.path, limit: RemoteFolder.maxSmallFileBytes)
            guard content.count == upload.sizeBytes, status.sizeBytes == upload.sizeBytes else {
                return nil
            }
            let attributes = UploadAttributes(status, keepsTime: self.keepsTimes)
            let change = Requests.Change(
                action: "put", path: path,
                modifiedAt: attributes.modifiedAt, executable: attributes.flags.isExecutable,
                ownerOnly: attributes.flags.isOwnerOnly)
            request.add(change, content: content)
            return Hex.encode(BlockHashes(bytes: content).contentHash)
        } catch { return nil }
    }
}
