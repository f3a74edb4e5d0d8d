import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// Reads one report of usage.
package struct UsageClient: Sendable {
    private let drives: DriveClient
    private let path: [String]
    private let query: [(String, String)]
    private let subject: String

    /// Addresses a report.
    ///
    /// - Parameters:
    ///   - path: The path components after `/v1/`.
    ///   - subject: What error messages should name.
    package init(
        _ drives: DriveClient, path: [String], query: [(String, String)], about subject: String
    ) {
        self.drives = drives
        self.path = path
        self.query = query
        self.subject = subject
    }

    /// Returns a report that has no pages.
    package func document<Document: APIDocument>(
        _ type: Document.Type
    ) async throws(FileClientError) -> Document {
        try await self.drives.get(self.path, self.query, about: self.subject)
    }

    /// Returns the first `limit` entries of the list that each page has under `name`.
    package func rows<Page: PagedDocument>(
        _ name: String, of type: Page.Type, limit: Int
    ) async throws(FileClientError) -> [JSONValue] {
        var rows: [JSONValue] = []
        try await self.drives.pages(of: self.path, self.query, about: self.subject) {
            (page: Page) async throws(FileClientError) in
            if case .array(let entries)? = page.json[name] { rows += entries }
            return rows.count < limit
        }
        return Array(rows.prefix(limit))
    }

    /// Returns the whole report as the server formats it in CSV.
    package func csv() async throws(FileClientError) -> String {
        let response = try await self.drives.send(
            .get, self.path, query: self.query + [("format", "csv")], about: self.subject)
        return String(repairing: response.body)
    }
}
