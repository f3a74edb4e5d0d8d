import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The trash, where deleted items can be restored until their retention ends.
enum TrashOperations {
    static func list(_ request: FilesRequest) async throws -> TrashDocument {
        let subject = try request.subject
        let drive = try DriveOperations.drive(request)
        let after = try request.parameter("cursor").map(TrashCursor.read)
        let limit = try request.number("limit", in: 1...CatalogLimits.listPage, default: 100)
        var page = TrashPage()
        do {
            page = try await request.visiblePage(after: after, limit: limit) {
                (after: TrashPosition?, limit: Int, deadline: Instant) -> TrashPage in
                try await request.drives.query(
                    TrashQuery(of: drive, for: subject, after: after, limit: limit),
                    deadline: deadline)
            }
        } catch DriveRefusal.noSuchDrive {
            // A missing drive must look like one that the user can't see, whose trash appears
            // empty.
        }
        let files = page.items.map { Self.describe($0, in: drive) }
        return TrashDocument(files: files, nextCursor: page.next.map(TrashCursor.text))
    }

    private static func describe(_ located: LocatedItem, in drive: BucketName) -> FileDocument {
        var file = FileDocument.make(located, in: drive)
        if case .deleted(let time, let user) = located.item.state {
            file.add(.deletedAt, .text(ISOTime.text(time)))
            file.add(.deletedBy, .text(user.text))
        }
        return file
    }

    /// Restores an item to its former folder, or to the nearest remaining ancestor. The body may
    /// give a new name.
    static func restore(_ request: FilesRequest, _ body: Requests.Restore) async throws
        -> FileDocument
    {
        let file = try request.file
        let found = try await request.find(file)
        guard !found.located.isPresent else {
            throw Refusal(.conflict, code: "not-deleted", "The file is not in the trash")
        }
        let name = try body.name.map { try ItemName($0, field: "name") } ?? found.item.name
        let restored = try await request.perform(as: .editor, on: file) {
            try await request.drive(file.drive).restore(found.located, as: name)
        }
        return FileOperations.document(restored, in: file.drive, request)
    }

    static func empty(_ request: FilesRequest) async throws {
        let drive = try DriveOperations.drive(request)
        try await request.perform(as: .manager, on: FileReference(drive, ItemPath())) {
            try await request.drive(drive).emptyTrash()
        }
    }

    static func purge(_ request: FilesRequest) async throws {
        let file = try request.file
        try await request.perform(as: .manager, on: file) {
            try await request.drive(file.drive).purge(file.path.start)
        }
    }
}

private enum TrashCursor {
    static func text(_ place: TrashPosition) -> String {
        "\(place.deleted.milliseconds)-\(place.item)"
    }

    static func read(_ text: String) throws -> TrashPosition {
        let words = text.split(separator: "-")
        guard words.count == 2, let time = Int64(words[0]), let item = ItemNumber(text: words[1])
        else { throw Refusal.invalidCursor() }
        return TrashPosition(deleted: Timestamp(milliseconds: time), item: item)
    }
}
