import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives
import Wire

/// Finds files and folders by name, contents, type and date. Recent files are a search too.
enum SearchOperations {
    static func search(_ request: FilesRequest) async throws -> SearchDocument {
        var search = try self.prepare(try self.options(of: request), for: request)
        if try request.flag("content") {
            try await search.includeContents(
                reserving: request.exchange.memory, on: request.exchange.loop)
        }
        let page: DriveSearch.Page
        if let id = request.parameter("folder") {
            let folder = try FileReference(id: id, field: "folder")
            page = try await search.page(below: folder.start, deadline: request.deadline)
        } else {
            page = try await search.page(deadline: request.deadline)
        }
        let files = page.results.map { (result) -> FileDocument in
            var file = FileDocument.make(result.located, in: result.position.drive)
            guard let snippet = page.snippet(of: result) else { return file }
            let pieces = snippet.enumerated().filter { !$0.element.isEmpty }.map {
                SearchDocument.Piece(text: $0.element, match: !$0.offset.isMultiple(of: 2))
            }
            file.add(.snippet, pieces.json)
            return file
        }
        return self.document(with: files, of: page)
    }

    /// Returns a search with the request's range of dates, cursor and limit.
    static func prepare(_ options: SearchOptions, for request: FilesRequest) throws -> DriveSearch {
        var options = options
        options.from = try self.time("after", of: request)
        options.until = try self.time("before", of: request)
        var search = DriveSearch(options, for: try request.subject, request.drives)
        search.after = try request.parameter("cursor").map { try SearchPosition(cursor: $0) }
        search.limit = try request.number("limit", in: 1...CatalogLimits.listPage, default: 100)
        return search
    }

    static func document(with files: [FileDocument], of page: DriveSearch.Page) -> SearchDocument {
        var document = SearchDocument(
            files: files, total: Int(page.total), nextCursor: page.next?.cursorText,
            unavailable: page.unavailable.sorted().map(\.text),
            indexing: page.indexing.sorted().map(\.text))
        document.content = page.content.map {
            SearchDocument.Content(
                searched: !$0.isOff, unindexed: Int(clamping: $0.unindexed),
                truncated: Int(clamping: $0.truncated), limited: $0.isLimited)
        }
        return document
    }

    private static func options(of request: FilesRequest) throws -> SearchOptions {
        var options = SearchOptions(request.parameter("q") ?? "")
        guard options.text.utf8.count <= SearchOptions.maxTextBytes else {
            throw Refusal.invalid("q", "q must be at most \(SearchOptions.maxTextBytes) bytes long")
        }
        var types: Set<ItemType> = []
        for name in request.parameter("type")?.splitBytes(separator: ",") ?? [] {
            let named = ItemType.allCases.filter {
                name == "file" ? $0 != .folder : name == "\($0)"
            }
            guard !named.isEmpty else {
                let all = ItemType.allCases.map { "\($0)" }.joined(separator: ", ")
                throw Refusal.invalid("type", "type must be a list of file, \(all)")
            }
            types.formUnion(named)
        }
        options.types = ItemType.allCases.filter(types.contains)
        let name = request.parameter("order") ?? "relevance"
        let orders: [SearchOptions.Order] = [.relevance, .modified, .updated]
        guard let order = orders.first(where: { name == "\($0)" }) else {
            throw Refusal.invalid("order", "order must be relevance, modified or updated")
        }
        options.order = order
        return options
    }

    private static func time(_ name: String, of request: FilesRequest) throws -> Timestamp? {
        try RequestValue.time(request.parameter(name), name).map {
            Timestamp(milliseconds: $0 / 1_000_000)
        }
    }
}
