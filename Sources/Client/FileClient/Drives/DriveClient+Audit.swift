import APIDocuments
import HTTPSyntax

extension DriveClient {
    /// Lists a drive's audit log for the last 90 days, newest first. Passes each page to `show`,
    /// and stops if that returns `false`.
    ///
    /// - Parameter drive: The drive's name, or `nil` for the user's own.
    package func audit(
        of drive: String?, show: ([AuditDocument.Entry]) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        let subject = "audit log" + (drive.map { " of \($0)" } ?? "")
        var query: [(String, String)] = []
        if let drive { query.append(("drive", drive)) }
        try await self.pages(of: ["audit"], query, about: subject) {
            (page: AuditDocument) async throws(FileClientError) in try await show(page.entries)
        }
    }
}
