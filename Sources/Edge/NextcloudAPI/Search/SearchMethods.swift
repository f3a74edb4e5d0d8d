import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// `SEARCH`, `REPORT` and unified search: by name and contents, by date and type for galleries,
/// and for favorites.
enum SearchMethods {
    static let method = Method("SEARCH")
    private static let maxFiles = 5_000
    /// The limit for `SearchCondition.cost`. A gallery search costs about 300.
    private static let maxConditionCost = 4_096
    /// The number of results on a page of the unified search.
    private static let maxEntries = 100

    /// Serves a `SEARCH` of the user's tree (RFC 5323). Returns `false` for any other request.
    static func handle(_ request: DAVRequest) async throws -> Bool {
        guard request.head.method == self.method else { return false }
        let search = try await request.document()?.first("basicsearch")
        let clause = search?.first("where")?.children.first
        if let clause, SearchCondition.cost(of: clause) > Self.maxConditionCost {
            throw DAVProblem(.contentTooLarge, "The search has too many or too long conditions")
        }
        guard let search, let properties = search.first("select")?.first("prop"),
            let condition = clause.flatMap(SearchCondition.init)
        else {
            throw DAVProblem.malformed(
                "The request body must be a basicsearch with supported conditions")
        }
        let limit = (search.first("limit")?.first("nresults")?.text).flatMap { Int($0) }
        let criteria = TreeSearch.Criteria(
            condition: condition, limit: min(max(limit ?? Self.maxFiles, 1), Self.maxFiles))
        let scope = search.first("from")?.first("scope")?.first("href")?.text ?? ""
        try await self.respond(
            request, criteria, below: try await self.top(scope, request), properties)
        return true
    }

    /// Resolves a search scope such as `/files/ada/photos`.
    private static func top(_ scope: String, _ request: DAVRequest) async throws -> DAVPath {
        // Some clients percent-encode the scope.
        let text = PercentCoding.decodeText(Array(scope.utf8)[...])
        let words = (text ?? scope).splitBytes(separator: "/")
        guard words.count >= 2, words[0] == "files", words[1] == request.user.text else {
            throw DAVProblem(.notFound, "Only /files/\(request.user) can be searched")
        }
        return try await request.locate(inTree: words.dropFirst(2).joined(separator: "/"))
    }

    /// Lists the favorites below a folder. All other reports are empty.
    static func report(_ request: DAVRequest, _ path: DAVPath) async throws {
        let document = try await request.document()
        guard let document, document.name == "filter-files",
            document.first("filter-rules")?.first("favorite")?.text == "1"
        else {
            return try await request.respond(MultiStatus())
        }
        let criteria = TreeSearch.Criteria(
            condition: .compares(.equal, property: "favorite", with: .init("1")),
            limit: self.maxFiles)
        try await self.respond(request, criteria, below: path, document.first("prop"))
    }

    private static func respond(
        _ request: DAVRequest, _ criteria: TreeSearch.Criteria, below top: DAVPath,
        _ properties: XMLElement?
    ) async throws {
        let wanted = PropertySelection.named(
            try PropertySelection.propertyNames(in: properties))
        let base = DAVPath.treePrefix(of: request.user)
        var response = MultiStatus()
        let plan = PropertyPlan(wanted)
        let results = try await TreeSearch(request).find(criteria, below: top)
        for found in results.found {
            let item = found.located.item
            var view = ItemView(
                item, id: found.id, owner: found.located.owner, role: found.located.role,
                mount: found.mount)
            view.ownerName = await request.ownerName(of: found.located, for: wanted)
            view.allowsMemberLink = try await request.allowsMemberLink(
                to: found.located, in: found.id.drive, for: wanted)
            view.displayName = found.names.last?.description
            view.isFavorite = found.isFavorite
            let path = base + DAVPath.escaped(found.names.map(\.description))
            plan.describe(
                view, at: item.isFolder ? path + "/" : path, in: &response)
        }
        // RFC 5323 adds an entry with status 507, but a client may take each entry for a file.
        if results.isCutShort { response.end(withDescription: "The results are incomplete") }
        try await request.respond(response)
    }

    // MARK: Unified search

    /// Lists the search providers or runs a search. `words` is the path after `search/providers`.
    static func call(_ words: ArraySlice<String>, _ request: DAVRequest) async throws -> JSONValue {
        guard !words.isEmpty else {
            return [["id": "files", "name": "Files", "order": .integer(0)]]
        }
        guard words.elementsEqual(["files", "search"]) else { throw DAVProblem.unknownEndpoint }
        let form = try await RequestParameters(request.exchange)
        let term = form["term"] ?? ""
        // The cursor counts the results on earlier pages.
        let start = min(max(Int(form["cursor"] ?? "") ?? 0, 0), Self.maxFiles)
        let end = min(start + Self.maxEntries, Self.maxFiles)
        guard CatalogLimits.itemKeyBytes.contains(term.utf8.count) else {
            throw DAVProblem.malformed("term is missing or too long")
        }
        let criteria = TreeSearch.Criteria(
            condition: .compares(.like, property: "displayname", with: .init("%\(term)%")),
            limit: end + 1)
        let found = try await TreeSearch(request).find(
            criteria, below: try await request.locate(inTree: "")
        ).found
        let hasMore = found.count > end && end < Self.maxFiles
        let entries = found.prefix(end).dropFirst(start).map { self.entry($0, request.exchange) }
        return [
            "name": "Files", "isPaginated": .bool(hasMore),
            "cursor": hasMore ? .integer(end) : .null, "entries": .array(entries),
        ]
    }

    private static func entry(_ found: TreeSearch.Found, _ exchange: APIExchange) -> JSONValue {
        let names = found.names.map(\.description)
        let folder = "/" + names.dropLast().joined(separator: "/")
        let thumbnail =
            found.located.item.mayHaveThumbnail
            ? exchange.url(of: "\(PreviewOperations.path)?fileId=\(found.id.number)") : ""
        return [
            "title": .text(names.last ?? ""),
            "subline": .text(found.snippet ?? folder),
            "thumbnailUrl": .text(thumbnail),
            "resourceUrl": .text(exchange.url(of: "/index.php/f/\(found.id.number)")),
            "icon": .text(found.located.item.isFolder ? "icon-folder" : ""), "rounded": false,
            "attributes": [
                "fileId": .text("\(found.id.number)"),
                "path": .text("/" + names.joined(separator: "/")),
            ],
        ]
    }
}
