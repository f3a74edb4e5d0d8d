import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Operations on files and folders, other than transferring content.
enum FileOperations {
    static func find(_ request: FilesRequest) async throws -> FileDocument {
        guard let path = request.parameter("path") else {
            throw Refusal.invalid("path", "path is missing: /v1/files?path=ada/photos")
        }
        let file: FileReference
        if path.hasBytePrefix(":"), let id = UInt64(String(repairing: path.utf8.dropFirst())) {
            // An internal link from one of Nextcloud's apps.
            let item = try await request.userDrives.item(withFileID: id)
            file = FileReference(item.drive, ItemPath(from: item.number))
        } else {
            file = try FileReference(path: path, field: "path")
        }
        guard request.parameter("children") != nil else {
            for name in ["cursor", "fields"] {
                try RequestValue.refuse(request.parameter(name), name, "without children")
            }
            return try await self.document(of: file, request)
        }
        // Include the first page of children with the folder.
        let limit = try request.number("children", in: 1...CatalogLimits.itemPage, default: 1)
        let page = try await self.page(of: file, limit: limit, request)
        let list = page.folder.item.isFolder ? self.describe(page, in: file.drive, request) : nil
        var document = self.document(page.folder, in: file.drive, request)
        document.add(.children, list.json)
        return document
    }

    static func get(_ request: FilesRequest) async throws -> FileDocument {
        let file = try request.file
        try await request.checkRestoreGeneration(
            request.parameter("restore_generation"), of: file.drive)
        if request.matchedUpload == nil {
            do { return try await self.document(of: file, request) } catch {
                guard Refusal(of: error).status == .notFound else { throw error }
            }
        }
        guard let found = try await UploadOperations.unfinishedUpload(of: file, request) else {
            // The upload may have been completed between the two lookups.
            return try await self.document(of: file, request)
        }
        return try await UploadOperations.document(of: found, in: file.drive, request)
    }

    static func document(of file: FileReference, _ request: FilesRequest) async throws
        -> FileDocument
    {
        self.document(try await request.find(file).located, in: file.drive, request)
    }

    /// Returns an item as a response, and adds its ETag to the response's headers.
    static func document(_ located: LocatedItem, in drive: BucketName, _ request: FilesRequest)
        -> FileDocument
    {
        if let tag = ETag(located.item.etag) {
            request.exchange.extendHeaders { $0.add(etag: tag) }
        }
        return FileDocument.make(located, in: drive)
    }

    static func children(_ request: FilesRequest) async throws -> ChildrenDocument {
        let folder = try request.file
        let limit = try request.number("limit", in: 1...CatalogLimits.itemPage, default: 1_000)
        let onlyFolders = try request.flag("only_folders")
        let page = try await self.page(of: folder, limit: limit, onlyFolders: onlyFolders, request)
        guard page.folder.item.isFolder else {
            throw Refusal(
                .conflict, code: "wrong-kind", "This is a file. Only folders have children")
        }
        return self.describe(page, in: folder.drive, onlyFolders: onlyFolders, request)
    }

    private static func page(
        of folder: FileReference, limit: Int, onlyFolders: Bool = false, _ request: FilesRequest
    ) async throws -> FolderPage {
        let drive = try request.drive(folder.drive)
        var after: [UInt8]?
        if let cursor = request.parameter("cursor") {
            guard let key = Base64.decodeForURL(cursor),
                CatalogLimits.itemKeyBytes.contains(key.count)
            else {
                throw Refusal.invalidCursor()
            }
            after = key
        }
        return try await drive.page(
            of: folder.path, after: after, limit: limit, withSharing: true,
            mayOmitFiles: onlyFolders)
    }

    private static func describe(
        _ page: FolderPage, in drive: BucketName, onlyFolders: Bool = false, _ request: FilesRequest
    ) -> ChildrenDocument {
        let path = FileDocument.path(ofFolder: page.folder, in: drive)
        let fields = FileDocument.fields(of: request)
        let locks = page.locks(at: request.drives.clusterTime)
        let (shared, linked) = (Set(page.shared), Set(page.linked))
        let items = onlyFolders ? page.children.items.filter(\.isFolder) : page.children.items
        let children = items.map {
            FileDocument.make(
                $0, in: drive, folderPath: path, owner: page.folder.owner, role: page.role(on: $0),
                isPresent: page.folder.isPresent, locks: locks($0),
                isShared: shared.contains($0.number), hasLinks: linked.contains($0.number),
                fields: fields)
        }
        let next = page.nextKey.map { Base64.encodeForURL($0) }
        return ChildrenDocument(
            files: children, nextCursor: next, change: String(page.folder.item.change.rawValue))
    }

    static func createFolder(_ request: FilesRequest, _ body: Requests.NewFolder) async throws
        -> FileDocument
    {
        let target = try FileReference(target: body)
        let folder = try await request.perform(as: .editor, on: target) {
            try await request.drive(target.drive).createFolder(
                request.spelled(target.path), createsParents: body.parents == true)
        }
        return self.document(folder, in: target.drive, request)
    }

    /// Renames or moves an item.
    static func move(_ request: FilesRequest, _ body: Requests.MoveOrCopy) async throws
        -> FileDocument?
    {
        let source = try request.file
        let item = try await request.findPresent(source).item
        let target: FileReference
        if body.path == nil, body.parentID == nil {
            let name = try ItemName(RequestValue.required(body.name, "name"), field: "name")
            target = FileReference(source.drive, ItemPath(from: .none, [name]))
        } else {
            target = try FileReference(target: body, defaultName: item.name)
        }
        guard target.drive == source.drive else {
            return try await self.move(source, item, to: target, body, request)
        }
        let moved = try await request.perform(as: .editor, on: source, target) {
            try await request.drive(source.drive).move(
                source.path, to: target.path, createsParents: body.parents == true,
                replaces: body.replace == true, precondition: try request.precondition())
        }
        return self.document(moved, in: source.drive, request)
    }

    /// Moves an item to another drive by copying it, then moving the source to the trash.
    private static func move(
        _ source: FileReference, _ item: Item, to target: FileReference,
        _ body: Requests.MoveOrCopy, _ request: FilesRequest
    ) async throws -> FileDocument? {
        // Without this check, a user who can't remove the source would end up with a copy.
        let folder = FileReference(source.drive, ItemPath(from: item.folder))
        try await request.perform(as: .editor, on: folder) {
            try await request.drive(source.drive).checkRemoval(of: item)
        }
        guard try request.precondition().holds(for: item) else { throw DriveRefusal.changed }
        if JobOperations.isWanted(request), body.replace != true {
            let located = try await request.findPresent(source)
            try await JobOperations.start(
                located, in: source.drive, to: target, isMove: true, body, request)
            return nil
        }
        let wanted = try self.copy(source, to: target, body, replacing: .none, request)
        let moved: LocatedItem
        do {
            moved = try await request.drives.move(wanted, on: request.exchange.loop)
        } catch {
            guard error as? DriveRefusal != .changed else {
                throw Refusal(
                    .conflict, code: "changed-meanwhile",
                    "The item changed during the move, so it wasn't removed. Try again")
            }
            throw await request.refusal(error, as: .editor, on: [target])
        }
        return self.document(moved, in: target.drive, request)
    }

    /// Copies a file, or a folder recursively, within a drive or to another one.
    static func copy(_ request: FilesRequest, _ body: Requests.MoveOrCopy) async throws
        -> FileDocument?
    {
        let source = try request.file
        let target = try FileReference(target: body)
        let precondition = try request.precondition()
        guard body.replace == true || [.none, .absent].contains(precondition) else {
            throw Refusal.invalid("If-Match", "If-Match applies to the replaced file. Set replace")
        }
        if JobOperations.isWanted(request), body.replace != true {
            let item = try await request.findPresent(source)
            try await JobOperations.start(
                item, in: source.drive, to: target, isMove: false, body, request)
            return nil
        }
        let wanted = try self.copy(
            source, to: target, body, replacing: precondition, request)
        let copy = try await request.perform(as: .editor, on: target) {
            do {
                return try await request.drives.copy(wanted, on: request.exchange.loop)
            } catch DriveRefusal.changed where wanted.precondition == .absent {
                throw DriveRefusal.nameTaken
            }
        }
        return self.document(copy, in: target.drive, request)
    }

    /// - Parameter replaced: The precondition on a file that the copy replaces.
    private static func copy(
        _ source: FileReference, to target: FileReference, _ body: Requests.MoveOrCopy,
        replacing replaced: ItemPrecondition, _ request: FilesRequest
    ) throws -> DriveAccess.Copy {
        var copy = DriveAccess.Copy(
            source.path, in: source.drive, to: target.path, in: target.drive,
            by: try request.subject)
        copy.createsParents = body.parents == true
        copy.precondition = body.replace == true ? replaced : .absent
        return copy
    }

    static func delete(_ request: FilesRequest) async throws -> FileDocument {
        let file = try request.file
        let deleted = try await request.perform(as: .editor, on: file) {
            try await request.drive(file.drive).delete(
                file.path, precondition: try request.precondition())
        }
        return self.document(deleted, in: file.drive, request)
    }
}
