import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// A file whose content is durable, but which no command has added to its drive yet.
struct WrittenFile: Sendable {
    var file: NewFile
    var content: WrittenBody.Content
    let bucket: OpenBucket
    /// The deadline for the commit.
    var deadline: Instant

    /// Returns the command that stores the file.
    func put(_ content: FileContent, as upload: DriveAccess.Upload) -> PutFile {
        var put = PutFile(
            self.file, content, to: upload.path, in: upload.drive, by: upload.subject,
            missingFolders: upload.missingFolders, precondition: upload.precondition)
        put.imported = upload.imported
        put.conditions = upload.conditions
        return put
    }

    /// Commits the file with a command of its own, and returns it.
    func commit(
        as upload: DriveAccess.Upload, _ objects: ObjectAccess, on loop: any EventLoop,
        reconsider: DriveAccess.Reconsider = { _ in nil }
    ) async throws -> LocatedItem {
        var upload = upload
        var outcome = try await self.submit(as: upload, objects.bodies, on: loop)
        while case .driveRefused(let refusal) = outcome, upload.divert(after: refusal) {
            outcome = try await self.submit(as: upload, objects.bodies, on: loop)
        }
        func abandon() {
            if case .upload(let long) = self.content { objects.bodies.abandon(long, on: loop) }
        }
        if case .driveRefused(let refusal) = outcome {
            let precondition: ItemPrecondition?
            do { precondition = try await reconsider(refusal) } catch {
                abandon()
                throw error
            }
            if let precondition {
                (upload.precondition, upload.conditions) = (precondition, nil)
                outcome = try await self.submit(as: upload, objects.bodies, on: loop)
            }
        }
        if case .driveRefused = outcome { abandon() }
        return try self.item(in: outcome, objects).maskingName(as: upload.path.names.last)
    }

    /// Returns the file that its command has stored, or throws the reason why it hasn't.
    func item(in outcome: DriveOutcome, _ objects: ObjectAccess) throws -> LocatedItem {
        switch outcome {
        case .itemChanged(let located): return located
        case .driveRefused(let refusal): throw refusal
        case .bucketReplaced: throw objects.buckets.bucketReplaced(self.bucket)
        case .chunkMarkedForDeletion: throw objects.bodies.lateCommit()
        }
    }

    private func submit(
        as upload: DriveAccess.Upload, _ bodies: BodyWriter, on loop: any EventLoop
    ) async throws -> DriveOutcome {
        switch self.content {
        case .row(let row):
            return try await bodies.submit(
                referencing: row, in: self.bucket, on: loop, deadline: self.deadline
            ) { self.put(.object($0), as: upload) }
        case .upload(let long):
            return try await bodies.submit(
                self.put(.upload(long.name.id, revision: long.revision, long.parts), as: upload),
                referencing: long, on: loop, deadline: self.deadline
            ) { $0 }
        }
    }
}
