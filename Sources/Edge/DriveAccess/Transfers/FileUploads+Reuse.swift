import Catalog
import IORuntime
import ObjectAccess
import Primitives

extension FileUploads {
    /// Starts or resumes an upload, and gives it the declared content that the drive has. If
    /// nothing is left to send, completes it.
    ///
    /// - Parameters:
    ///   - partHashes: The SHA-256 of each part, if the client has declared them.
    ///   - blockHashes: The same for each block.
    /// - Returns: The upload, and the file if it is complete.
    package func open(
        _ plan: FileUpload.Plan, partHashes: [[UInt8]]?, blockHashes: [[UInt8]]? = nil,
        to path: ItemPath, in drive: BucketName, by subject: Subject, createsParents: Bool,
        base: FileUpload.Base? = nil, on loop: any EventLoop
    ) async throws -> (upload: FileUpload, file: LocatedItem?) {
        let objects = self.drives.objects
        func begin() async throws -> FileUpload {
            try await self.open(
                plan, to: path, in: drive, by: subject, createsParents: createsParents, base: base,
                deadline: objects.callDeadline)
        }
        var upload = try await begin()
        if let partHashes, try await self.contradicts(upload, partHashes, in: drive) {
            let stale = UploadName(bucket: drive, id: upload.id)
            try await self.cancel(stale, by: subject, deadline: objects.callDeadline)
            upload = try await begin()
        }
        let name = UploadName(bucket: drive, id: upload.id)
        var reuse = PartReuse(for: upload, name, by: subject, self.drives)
        upload = try await reuse.run(partHashes: partHashes, blockHashes: blockHashes, on: loop)
        guard upload.isComplete else { return (upload, nil) }
        let file = try await self.complete(
            upload, name, by: subject, on: loop, deadline: objects.callDeadline)
        return (try await self.upload(name, of: subject, deadline: objects.callDeadline), file)
    }

    /// Returns whether a stored part has another hash than the declared one. Only a signed URL
    /// binds a part to its hash, so resuming could otherwise mix two contents.
    private func contradicts(
        _ upload: FileUpload, _ declared: [[UInt8]], in drive: BucketName
    ) async throws -> Bool {
        guard upload.finished == nil, upload.received.count > 0 else { return false }
        let name = UploadName(bucket: drive, id: upload.id)
        let stored = try await self.hashes(of: name, deadline: self.drives.stepDeadline) ?? [:]
        return stored.contains { number, hash in declared.dropFirst(number - 1).first != hash }
    }
}
