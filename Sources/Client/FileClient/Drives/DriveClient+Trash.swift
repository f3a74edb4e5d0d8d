import APIDocuments
import HTTPSyntax
import Primitives

extension DriveClient {
    /// Lists the deleted items at or below a path, newest first. Passes each page to `show`, and
    /// stops if that returns `false`.
    ///
    /// - Parameter path: The path, or `nil` for the user's whole drive.
    package func trash(
        below path: DrivePath?, show: ([FileDocument]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        try await self.trash(of: path?.drive) { files async throws(FileClientError) in
            let wanted = files.filter { file in
                path.map { DrivePath(file.path).names(below: $0) != nil } ?? true
            }
            return try await show(wanted)
        }
    }

    private func trash(
        of drive: String?, show: ([FileDocument]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "trash" + (drive.map { " of \($0)" } ?? "")
        let query = drive.map { [("drive", $0)] } ?? []
        try await self.pages(of: API.listTrash(query: query, about: subject)) {
            (page) async throws(FileClientError) in try await show(page.files)
        }
    }

    /// Returns the deleted item with this ID, or the most recently deleted one with this path. The
    /// item may have been deleted along with an ancestor.
    ///
    /// - Throws: `.notInTrash` if there is none.
    package func deleted(_ name: String) async throws(FileClientError) -> FileDocument {
        let path = DrivePath(name)
        if path.isID {
            guard let file = try await self.find(name), file.isDeleted else {
                throw .notInTrash(name)
            }
            return file
        }
        var found: FileDocument?
        try await self.trash(of: path.drive) { files async throws(FileClientError) in
            for file in files where found == nil {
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

    /// Returns `nil` if the deleted folder doesn't contain the path.
    private func find(
        _ names: [String], in folder: FileDocument
    ) async throws(FileClientError) -> FileDocument? {
        do throws(FileClientError) {
            return try await self.find(([folder.id] + names).joined(separator: "/"))
        } catch .refused(let refusal, _) where refusal.status == Status.notFound.rawValue {
            return nil
        }
    }

    /// Restores a deleted file or folder to its original path. If a file now blocks that path, the
    /// item goes to the nearest remaining folder.
    ///
    /// - Parameter name: A new name, or `nil` to keep the old one.
    /// - Returns: The item at its new location.
    package func restore(
        _ file: FileDocument, name: String?
    ) async throws(FileClientError) -> FileDocument {
        let restored = try await self.putBack(file, name: name)
        let folder = file.path.splitBytes(separator: "/").dropLast()
        let path = (folder + [restored.name[...]]).joined(separator: "/")
        guard !folder.isEmpty, restored.path != path else { return restored }
        // The API doesn't recreate parent folders that were also deleted.
        let target = Requests.MoveOrCopy(path: path, parents: true)
        do throws(FileClientError) {
            return try await self.fetch(API.moveFile(file.id, body: target, about: file.path))
        } catch .refused { return restored }
    }

    private func putBack(
        _ file: FileDocument, name: String?
    ) async throws(FileClientError) -> FileDocument {
        let call = API.restoreFile(file.id, body: .init(name: name), about: file.path)
        do throws(FileClientError) {
            return try await self.fetch(call)
        } catch .refused(let refusal, let subject) where refusal.code == "name-taken" {
            let message = "this name is in use; add --name NAME to restore it under another name"
            throw .refused(
                EdgeRefusal(status: refusal.status, code: refusal.code, message: message),
                subject: subject)
        } catch .refused(let refusal, _) where refusal.code == "not-deleted" {
            // An earlier attempt restored it, but its response was lost.
            return try await self.fetch(API.getFile(file.id, about: file.path))
        }
    }

    /// Moves files and folders to the trash, in batches.
    ///
    /// - Returns: Those that may be left. Pass each to `delete`.
    package func delete(all files: [FileDocument]) async throws(FileClientError) -> [FileDocument] {
        try await self.change(files) { Requests.Change(action: "delete", id: $0.id) }
    }

    /// Moves a file or folder to the trash.
    package func delete(_ file: FileDocument) async throws(FileClientError) {
        // A retry after a lost response finds the item already gone.
        try await self.send(API.deleteFile(file.id, about: file.path), accepting: [.notFound])
    }
}
