import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Files and folders, without their bytes.
enum FileOperations {
    static func find(_ request: FilesRequest) async throws(Problem) {
        guard let path = request.parameter("path") else {
            throw .invalid("path", "path is missing: /v1/files?path=ada/photos")
        }
        let file = try FileReference(path: path, field: "path")
        guard request.parameter("children") != nil else {
            return try await self.answer(file, request)
        }
        // The answer has the folder, and the first page of what is in it.
        let limit = try request.number("children", in: 1...CatalogLimits.itemPage, else: 1)
        let page = try await self.page(of: file, limit: limit, request)
        await self.respond(.ok, page.folder, in: file.drive, request) { members in
            members.append(
                Member(
                    "children",
                    page.folder.item.isFolder ? self.describe(page, in: file.drive, request) : .null
                ))
        }
    }

    static func get(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        do throws(Problem) { try await self.answer(file, request) } catch {
            guard error.status == .notFound,
                let coming = try await UploadOperations.file(file, request)
            else { throw error }
            await request.respond(.ok, coming)
        }
    }

    private static func answer(
        _ file: FileReference, _ request: FilesRequest
    ) async throws(Problem) {
        let subject = try request.subject
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, in: file.drive, for: subject, deadline: request.exchange.deadline)
        }
        await self.respond(.ok, found.place, in: file.drive, request)
    }

    static func respond(
        _ status: Status, _ place: LocatedItem, in drive: BucketName, _ request: FilesRequest,
        extend: (inout [JSONValue.Member]) -> Void = { _ in }
    ) async {
        var document = FileDocument.make(place, in: drive)
        if case .object(var members) = document {
            extend(&members)
            document = .object(members)
        }
        await request.respond(status, document) { headers in
            if let tag = ETag(place.item.tag) { headers.add(etag: tag) }
        }
    }

    static func children(_ request: FilesRequest) async throws(Problem) {
        let folder = try FileReference(id: request.captures[0], field: "id")
        let limit = try request.number("limit", in: 1...CatalogLimits.itemPage, else: 1_000)
        let page = try await self.page(of: folder, limit: limit, request)
        guard page.folder.item.isFolder else {
            throw Problem(.conflict, "wrong-kind", "This is a file. Only folders have children")
        }
        await request.respond(.ok, self.describe(page, in: folder.drive, request))
    }

    private static func page(
        of folder: FileReference, limit: Int, _ request: FilesRequest
    ) async throws(Problem) -> FolderPage {
        let subject = try request.subject
        var after: [UInt8]?
        if let cursor = request.parameter("cursor") {
            guard let key = Base64.decodeForURL(cursor),
                CatalogLimits.itemKeyBytes.contains(key.count)
            else {
                throw .invalid("cursor", "The cursor is none that this API has returned")
            }
            after = key
        }
        let query = ChildrenQuery(
            of: folder.path, in: folder.drive, for: subject, after: after, limit: limit)
        return try await mappingErrors { () throws(DriveError) in
            try await request.drives.ask(query, deadline: request.exchange.deadline)
        }
    }

    private static func describe(
        _ page: FolderPage, in drive: BucketName, _ request: FilesRequest
    ) -> JSONValue {
        let path = FileDocument.path(ofFolder: page.folder, in: drive)
        let fields = request.parameter("fields").map {
            Set($0.split(separator: ",").map(String.init))
        }
        let children = page.children.map {
            FileDocument.make(
                $0, in: drive, folderPath: path, owner: page.folder.owner, role: page.role(on: $0),
                isPresent: page.folder.isPresent, fields: fields)
        }
        let next = page.hasMore ? page.children.last.map { Base64.encodeForURL($0.name.key) } : nil
        return .object([
            Member("files", .array(children)),
            Member("next_cursor", next.map { .text($0) } ?? .null),
            Member("change", .text(String(page.folder.item.change.rawValue))),
        ])
    }

    static func createFolder(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document()
        let target = try FileReference(target: document)
        let command = CreateFolder(
            target.path, in: target.drive, by: try request.subject,
            makesFolders: try document.flag("parents"))
        try await self.change(command, of: target, .created, request)
    }

    private static func change<Asked: Command>(
        _ command: Asked, of file: FileReference, to target: FileReference? = nil,
        _ status: Status, _ request: FilesRequest
    ) async throws(Problem) where Asked.Outcome == DriveOutcome {
        let place = try await request.carryOut(as: .editor, on: file, target ?? file) {
            () throws(DriveError) in
            try await request.drives.change(command, deadline: request.exchange.deadline)
        }
        await self.respond(status, place, in: file.drive, request)
    }

    /// Renames or moves.
    static func move(_ request: FilesRequest) async throws(Problem) {
        let source = try FileReference(id: request.captures[0], field: "id")
        let subject = try request.subject
        let document = try await request.document()
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                source.path, in: source.drive, for: subject, deadline: request.exchange.deadline)
        }
        // Only the trash brings back what was deleted.
        guard found.place.isPresent else { throw Problem(DriveError.refused(.noSuchItem)) }
        let item = found.item
        let target: FileReference
        if try document.text("path") == nil, try document.text("parent_id") == nil {
            let text = try document.requiredText("name")
            guard let name = ItemName(text) else {
                throw .invalid("name", ItemName.error(in: text))
            }
            target = FileReference(source.drive, ItemPath(from: .none, [name]))
        } else {
            target = try FileReference(target: document, defaultName: item.name)
        }
        guard target.drive == source.drive else {
            return try await self.move(source, item, to: target, document, request)
        }
        let command = MoveItem(
            source.path, to: target.path, in: source.drive, by: subject,
            makesFolders: try document.flag("parents"), replaces: try document.flag("replace"),
            precondition: try request.precondition())
        try await self.change(command, of: source, to: target, .ok, request)
    }

    /// Moves to another drive: the item is copied there, and then goes to the trash here.
    private static func move(
        _ source: FileReference, _ item: Item, to target: FileReference,
        _ document: FilesDocument, _ request: FilesRequest
    ) async throws(Problem) {
        // Who can't take the item out of its folder would get a copy instead.
        let subject = try request.subject
        let folder = FileReference(source.drive, ItemPath(from: item.folder))
        try await request.carryOut(as: .editor, on: folder) { () throws(DriveError) in
            do throws(DriveError) {
                let found = try await request.drives.find(
                    folder.path, in: folder.drive, for: subject, deadline: request.exchange.deadline
                )
                guard found.role >= .editor else { throw .refused(.forbidden) }
            } catch { throw error == .refused(.noSuchItem) ? .refused(.forbidden) : error }
        }
        guard try request.precondition().holds(for: item) else {
            throw Problem(DriveError.refused(.changed))
        }
        if JobOperations.isWanted(request), !(try document.flag("replace")) {
            let place = try await self.place(of: source, request)
            return try await JobOperations.start(
                place, in: source.drive, to: target, isMove: true, document, request)
        }
        let wanted = try self.copy(source, to: target, document, replacing: .none, request)
        let moved: LocatedItem
        do throws(DriveError) {
            moved = try await request.drives.move(
                wanted, on: request.exchange.loop, stepTimeout: Self.stepTimeout)
        } catch {
            guard error != .refused(.changed) else {
                throw Problem(
                    .conflict, "changed-meanwhile",
                    "It changed while it was copied, so it is still here. Try again")
            }
            throw await request.problem(error, as: .editor, on: [target])
        }
        await self.respond(.ok, moved, in: target.drive, request)
    }

    private static func place(
        of file: FileReference, _ request: FilesRequest
    ) async throws(Problem) -> LocatedItem {
        let subject = try request.subject
        let place = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, in: file.drive, for: subject, deadline: request.exchange.deadline
            ).place
        }
        guard place.isPresent else { throw Problem(DriveError.refused(.noSuchItem)) }
        return place
    }

    /// For each item of a folder that is copied.
    private static let stepTimeout: Duration = .seconds(30)

    /// Copies a file, or a folder with everything in it, also to another drive.
    static func copy(_ request: FilesRequest) async throws(Problem) {
        let source = try FileReference(id: request.captures[0], field: "id")
        let document = try await request.document()
        let target = try FileReference(target: document)
        if JobOperations.isWanted(request), !(try document.flag("replace")) {
            let place = try await self.place(of: source, request)
            return try await JobOperations.start(
                place, in: source.drive, to: target, isMove: false, document, request)
        }
        let wanted = try self.copy(
            source, to: target, document, replacing: try request.precondition(), request)
        let copy = try await request.carryOut(as: .editor, on: target) { () throws(DriveError) in
            do throws(DriveError) {
                return try await request.drives.copy(
                    wanted, on: request.exchange.loop, stepTimeout: Self.stepTimeout)
            } catch {
                throw wanted.precondition == .absent && error == .refused(.changed)
                    ? .refused(.nameTaken) : error
            }
        }
        await self.respond(.created, copy, in: target.drive, request)
    }

    /// - Parameter replaced: what must hold of a file that the copy replaces.
    private static func copy(
        _ source: FileReference, to target: FileReference, _ document: FilesDocument,
        replacing replaced: ItemPrecondition, _ request: FilesRequest
    ) throws(Problem) -> DriveAccess.Copy {
        var copy = DriveAccess.Copy(
            source.path, in: source.drive, to: target.path, in: target.drive,
            by: try request.subject)
        copy.makesFolders = try document.flag("parents")
        copy.precondition = try document.flag("replace") ? replaced : .absent
        return copy
    }

    static func delete(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let command = DeleteItem(
            file.path, in: file.drive, by: try request.subject,
            precondition: try request.precondition())
        try await self.change(command, of: file, .ok, request)
    }
}
