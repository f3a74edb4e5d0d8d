import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Finds files and folders by a substring of their names.
enum SearchOperations {
    static func search(_ request: FilesRequest) async throws(Refusal) {
        let subject = try request.subject
        let part = request.parameter("q") ?? ""
        let text = FoldedName.of(part)
        guard (1...CatalogLimits.itemNameBytes.upperBound).contains(part.utf8.count),
            (1...CatalogLimits.itemKeyBytes.upperBound).contains(text.count)
        else { throw .invalid("q", "q must be 1 to 255 bytes long") }
        var folder = FileReference(subject.user.drive, ItemPath())
        if let id = request.parameter("folder") {
            folder = try FileReference(id: id, field: "folder")
        }
        let query = SearchQuery(
            for: text, below: folder.path, in: folder.drive, for: subject,
            start: try TreeCursor.positions(of: request),
            limit: try request.number("limit", in: 1...CatalogLimits.listPage, default: 100))
        let page = try await request.query(query)
        await request.respond(
            .ok,
            .object([
                Member("files", .array(page.items.map { FileDocument.make($0, in: folder.drive) })),
                Member("next_cursor", TreeCursor.value(page.next)),
            ]))
    }
}
