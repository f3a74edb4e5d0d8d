import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// What was deleted, and can be restored for 30 days.
enum TrashOperations {
    static func list(_ request: FilesRequest) async throws(Problem) {
        let subject = try request.subject
        let drive = try DriveOperations.drive(request)
        var after: TrashPlace?
        if let cursor = request.parameter("cursor") { after = try TrashCursor.read(cursor) }
        let query = TrashQuery(
            of: drive, for: subject, after: after,
            limit: try request.number("limit", in: 1...CatalogLimits.listPage, else: 100))
        let page = try await mappingErrors { () throws(DriveError) in
            do throws(DriveError) {
                return try await request.drives.ask(query, deadline: request.exchange.deadline)
            } catch {
                // Users find nothing in the trash of a drive that they can't see, either.
                guard error == .refused(.noSuchDrive) else { throw error }
                return TrashPage()
            }
        }
        await request.respond(
            .ok,
            .object([
                Member("files", .array(page.items.map { Self.describe($0, in: drive) })),
                Member("next_cursor", page.next.map { .text(TrashCursor.text($0)) } ?? .null),
            ]))
    }

    private static func describe(_ place: LocatedItem, in drive: BucketName) -> JSONValue {
        guard case .object(let members) = FileDocument.make(place, in: drive),
            case .deleted(let time, let user) = place.item.state
        else { return .null }
        return .object(
            members + [
                Member("deleted_at", .text(ISOTime.text(time))),
                Member("deleted_by", .text(user.text)),
            ])
    }

    /// Restores to where the file was, or to the nearest folder that is left. A document may name another
    /// place.
    static func restore(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let subject = try request.subject
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, in: file.drive, for: subject, deadline: request.exchange.deadline)
        }
        guard !found.place.isPresent else {
            throw Problem(.conflict, "not-deleted", "The file is not in the trash")
        }
        var name = found.item.name
        if request.exchange.head.contentLength != 0,
            let text = try await request.document().text("name")
        {
            guard let other = ItemName(text) else {
                throw .invalid("name", ItemName.error(in: text))
            }
            name = other
        }
        let command = MoveItem(
            file.path, to: ItemPath(from: found.place.folderToRestoreTo, [name]), in: file.drive,
            by: subject)
        let restored = try await request.carryOut(as: .editor, on: file) { () throws(DriveError) in
            try await request.drives.change(command, deadline: request.exchange.deadline)
        }
        await FileOperations.respond(.ok, restored, in: file.drive, request)
    }

    static func empty(_ request: FilesRequest) async throws(Problem) {
        let drive = try DriveOperations.drive(request)
        let subject = try request.subject
        try await request.carryOut(as: .manager, on: FileReference(drive, ItemPath())) {
            () throws(DriveError) in
            try await request.drives.emptyTrash(
                of: drive, by: subject, deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }

    static func purge(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let command = PurgeItem(file.path.start, in: file.drive, by: try request.subject)
        _ = try await request.carryOut(as: .manager, on: file) { () throws(DriveError) in
            try await request.drives.change(command, deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }
}

private enum TrashCursor {
    static func text(_ place: TrashPlace) -> String {
        "\(place.deleted.milliseconds)-\(place.item)"
    }

    static func read(_ text: String) throws(Problem) -> TrashPlace {
        let words = text.split(separator: "-")
        guard words.count == 2, let time = Int64(words[0]), let item = ItemNumber(text: words[1])
        else { throw .invalid("cursor", "The cursor is none that this API has returned") }
        return TrashPlace(deleted: Timestamp(milliseconds: time), item: item)
    }
}
