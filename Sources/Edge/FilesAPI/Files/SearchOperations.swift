import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives
import Wire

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
        var start: [SearchPosition] = []
        if let cursor = request.parameter("cursor") {
            guard let places = SearchCursor.places(cursor) else {
                throw .invalidCursor()
            }
            start = places
        }
        let query = SearchQuery(
            for: text, below: folder.path, in: folder.drive, for: subject, start: start,
            limit: try request.number("limit", in: 1...CatalogLimits.listPage, default: 100))
        let page = try await request.query(query)
        await request.respond(
            .ok,
            .object([
                Member("files", .array(page.items.map { FileDocument.make($0, in: folder.drive) })),
                Member(
                    "next_cursor",
                    page.next.isEmpty ? .null : .text(SearchCursor.text(page.next))),
            ]))
    }
}

private enum SearchCursor {
    static func text(_ places: [SearchPosition]) -> String {
        var writer = ByteWriter()
        writer.write(UInt8(1))
        writer.writeArray(places) { $1.encode(into: &$0) }
        return Base64.encodeForURL(writer.bytes)
    }

    static func places(_ text: String) -> [SearchPosition]? {
        guard let bytes = Base64.decodeForURL(text) else { return nil }
        var reader = ByteReader(bytes)
        do throws(FormatError) {
            guard try reader.read(UInt8.self) == 1 else { return nil }
            let places = try reader.readArray(
                field: "places", limit: CatalogLimits.itemDepth
            ) { (reader) throws(FormatError) in try SearchPosition(from: &reader) }
            try reader.finish()
            return places
        } catch { return nil }
    }
}
