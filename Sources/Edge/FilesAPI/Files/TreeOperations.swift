import APIDocuments
import Catalog
import Cryptography
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Wire

/// Lists everything below a folder, or computes its digest.
enum TreeOperations {
    static func list(_ request: FilesRequest) async throws -> TreeDocument? {
        let folder = try request.file
        let query = TreeQuery(
            below: folder.path, in: folder.drive, for: try request.subject,
            start: try request.parameter("cursor").map { try TreeCursor(cursor: $0).next } ?? [],
            limit: try request.number("limit", in: 1...CatalogLimits.itemPage, default: 1_000),
            snapshot: try ChangeOperations.snapshot(request),
            acceptsPlaceholders: try request.flag("placeholders"))
        let wantsDigest = try request.flag("digest")
        try await request.checkRestoreGeneration(
            request.parameter("restore_generation"), of: folder.drive)
        let page = try await request.query(query)
        let fields = FileDocument.fields(of: request)
        // A page of 10,000 items would stall the loop, and so would its conversion by the route.
        let document = await request.drives.environment.blocking(.compute) {
            var tree = TreeDocument(
                folder: .make(page.folder, in: folder.drive),
                interrupted: page.interrupted.map { FileDocument.id($0, in: folder.drive) },
                nextCursor: page.next.isEmpty ? nil : TreeCursor(next: page.next).cursorText,
                snapshot: page.snapshot.map { "\($0)" })
            if wantsDigest {
                tree.digest = self.digest(of: page.items)
            } else {
                tree.files = page.items.map {
                    .make(withoutPath: $0, of: page.folder.owner, folder.drive, fields)
                }
            }
            return tree.json
        }
        await request.respond(.ok, document)
        return nil
    }

    private static func digest(of items: some Sequence<Item>) -> String {
        var digest = TreeDigest()
        for item in items {
            digest.add(
                number: item.number.rawValue, parent: item.folder.rawValue,
                name: item.name.description, version: item.file?.head.version.description)
        }
        return Hex.encode(digest.bytes)
    }
}

/// The cursor of a listing that walks a tree.
@Wire struct TreeCursor: WireMessage, Equatable {
    @Limit(CatalogLimits.itemDepth) let next: [TreePosition]
}
