import APIDocuments
import HTTPSyntax

/// What administrators do about virus scanning.
package struct ScanningClient {
    private let api: DriveClient

    package init(_ api: DriveClient) { self.api = api }

    /// Returns the blocked content that is infected, followed by what couldn't be scanned.
    package func findings() async throws(FileClientError) -> [FindingsDocument.Entry] {
        var findings: [FindingsDocument.Entry] = []
        for verdict in ["infected", "not_scanned"] {
            try await self.api.pages(
                of: ["scanning", "findings"], [("verdict", verdict)], about: "list of findings"
            ) {
                (page: FindingsDocument) async throws(FileClientError) in
                findings += page.findings
                return true
            }
        }
        return findings
    }

    package func releaseFinding(_ id: String) async throws(FileClientError) {
        _ = try await self.api.send(
            .post, ["scanning", "findings", id, "release"], about: "finding \(id)")
    }

    package func scanAgain() async throws(FileClientError) {
        _ = try await self.api.send(.post, ["scanning", "rescan"], about: "virus scanning")
    }
}
