import Formats
import HTTPSyntax
import Primitives

/// A file or folder that was deleted, and can be restored for 30 days.
package struct TrashedFile: Equatable, Sendable {
    package let file: DriveFile
    /// As the edge wrote it.
    package let deleted: String
    package let deletedBy: String

    init?(_ value: JSONValue) {
        guard let file = DriveFile(value), let deleted = value["deleted_at"]?.text,
            let user = value["deleted_by"]?.text
        else { return nil }
        self.file = file
        self.deleted = deleted
        self.deletedBy = user
    }
}

extension DriveClient {
    /// What was deleted at this path and below it, the latest first. Passes each page to `show`,
    /// and ends if that returns false.
    ///
    /// - Parameter path: nil: the whole drive of the user.
    package func trash(
        below path: DrivePath?, show: ([TrashedFile]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        try await self.trash(of: path?.drive) { files async throws(FileClientError) in
            let wanted = files.filter { file in
                path.map { DrivePath(file.file.path).names(below: $0) != nil } ?? true
            }
            return try await show(wanted)
        }
    }

    private func trash(
        of drive: String?, show: ([TrashedFile]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "the trash" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["trash"], query, about: subject) {
            (answer) async throws(FileClientError) -> Bool in
            try await show(try Self.list("files", in: answer, about: subject, TrashedFile.init))
        }
    }

    /// The latest file or folder that had this path when it was deleted, alone or with a folder
    /// above it. Or the one with this id.
    package func deleted(_ name: String) async throws(FileClientError) -> DriveFile {
        let path = DrivePath(name)
        if path.isID {
            guard let file = try await self.find(name), file.isDeleted else {
                throw .notInTrash(name)
            }
            return file
        }
        var found: DriveFile?
        try await self.trash(of: path.drive) { files async throws(FileClientError) in
            for file in files.map(\.file) where found == nil {
                guard let names = path.names(below: DrivePath(file.path)),
                    names.isEmpty || file.isFolder
                else { continue }
                found = names.isEmpty ? file : try await self.find(names, in: file)
            }
            return found == nil
        }
        guard let found else { throw .notInTrash(name) }
        return found
    }

    /// Nil if the deleted folder has no such file.
    private func find(
        _ names: [String], in folder: DriveFile
    ) async throws(FileClientError) -> DriveFile? {
        do throws(FileClientError) {
            return try await self.find(([folder.id] + names).joined(separator: "/"))
        } catch .refused(let refusal, _) where refusal.status == Status.notFound.rawValue {
            return nil
        }
    }

    /// Moves a deleted file or folder back to where it was. Returns where it is now: in the nearest
    /// folder that is left, if its path leads through a file.
    ///
    /// - Parameter name: nil: the one that it had.
    package func restore(
        _ file: DriveFile, name: String?
    ) async throws(FileClientError) -> DriveFile {
        let restored = try await self.putBack(file, name: name)
        let folder = file.path.splitBytes(separator: "/").dropLast()
        let path = (folder + [restored.name[...]]).joined(separator: "/")
        guard !folder.isEmpty, restored.path != path else { return restored }
        // The API does not make folders that were deleted too.
        do throws(FileClientError) {
            let answer = try await self.ask(
                .patch, ["files", file.id], ["path": .text(path), "parents": true],
                about: file.path)
            return try Self.file(in: answer, about: file.path)
        } catch .refused { return restored }
    }

    private func putBack(
        _ file: DriveFile, name: String?
    ) async throws(FileClientError) -> DriveFile {
        let answer: EdgeAnswer
        do throws(FileClientError) {
            answer = try await self.ask(
                .post, ["trash", file.id, "restore"], name.map { ["name": .text($0)] },
                about: file.path)
        } catch .refused(let refusal, let subject) where refusal.code == "name-taken" {
            let message = refusal.message + "; to restore it under another name, add --name NAME"
            throw .refused(
                EdgeRefusal(status: refusal.status, code: refusal.code, message: message),
                subject: subject)
        } catch .refused(let refusal, _) where refusal.code == "not-deleted" {
            // An attempt whose answer was lost has restored it.
            answer = try await self.ask(.get, ["files", file.id], about: file.path)
        }
        return try Self.file(in: answer, about: file.path)
    }

    /// Moves a file or folder to the trash, with everything in it.
    func delete(_ file: DriveFile) async throws(FileClientError) {
        // After a lost answer there may be nothing left to delete.
        _ = try await self.ask(
            .delete, ["files", file.id], about: file.path, accepting: [.notFound])
    }

    /// Deletes everything in the trash of the user's drive permanently.
    package func emptyTrash() async throws(FileClientError) {
        _ = try await self.ask(.delete, ["trash"], about: "the trash")
    }

    /// Deletes a file or folder of the trash permanently.
    package func purge(_ file: DriveFile) async throws(FileClientError) {
        // After a lost answer there may be nothing left to delete.
        _ = try await self.ask(
            .delete, ["trash", file.id], about: file.path, accepting: [.notFound])
    }
}
