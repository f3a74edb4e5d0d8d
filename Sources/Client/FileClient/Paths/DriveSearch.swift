import Formats
import Primitives

/// A search by name in everything that the user can open.
package struct DriveSearch: Sendable {
    /// How long to wait for a large drive to be indexed.
    private static let maxWaitSeconds = 30

    private let drives: DriveClient
    private let query: [(String, String)]

    /// - Parameter query: The parameters of `GET /v1/search`.
    package init(_ drives: DriveClient, query: [(String, String)]) {
        self.drives = drives
        self.query = query
    }

    /// Passes each page of results to `show`, and stops if that returns `false`.
    ///
    /// - Returns: The drives that could not be searched.
    package func run(show: ([DriveFile]) -> Bool) async throws(FileClientError) -> [String] {
        var unavailable: Set<String> = []
        for second in 0...Self.maxWaitSeconds {
            var hasBegun = false
            try await self.drives.pages(of: ["search"], self.query, about: "search") {
                (page) async throws(FileClientError) -> Bool in
                let isIndexing = !Self.names("indexing", in: page).isEmpty
                guard hasBegun || !isIndexing || second == Self.maxWaitSeconds else { return false }
                hasBegun = true
                unavailable.formUnion(Self.names("unavailable", in: page))
                let files = try DriveClient.list("files", in: page, about: "search", DriveFile.init)
                return show(files)
            }
            if hasBegun { break }
            try await self.drives.edges.pause(.seconds(1))
        }
        return unavailable.sorted()
    }

    private static func names(_ member: String, in page: EdgeResponse) -> [String] {
        guard case .array(let values)? = JSONValue(page.body)?[member] else { return [] }
        return values.compactMap(\.text)
    }
}
