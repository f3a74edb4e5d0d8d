import APIDocuments
import Primitives

/// A search in everything that the user can open.
package struct RemoteSearch: Sendable {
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
    package func run(show: (SearchDocument) -> Bool) async throws(FileClientError) -> [String] {
        var unavailable: Set<String> = []
        for second in 0...Self.maxWaitSeconds {
            var hasBegun = false
            try await self.drives.pages(of: API.search(query: self.query, about: "search")) {
                (page: SearchDocument) async throws(FileClientError) -> Bool in
                let isIndexing = !page.indexing.isEmpty
                guard hasBegun || !isIndexing || second == Self.maxWaitSeconds else { return false }
                hasBegun = true
                unavailable.formUnion(page.unavailable)
                return show(page)
            }
            if hasBegun { break }
            try await self.drives.edges.pause(.seconds(1))
        }
        return unavailable.sorted()
    }
}
