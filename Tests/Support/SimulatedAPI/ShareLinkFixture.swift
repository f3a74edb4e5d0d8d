import APITesting
import Formats
import Simulation
import Testing

/// A folder to share by link, and a visitor to open it.
package enum ShareLinkFixture {
    package static let browser = ["Accept": "text/html"]

    /// Runs a test in which `ben` has `secret/other.txt`, and the folder `secret/plans` with
    /// `a.txt`. The visitor has no session, and uses another edge.
    package static func run(
        _ test:
            @escaping @Sendable (
                _ ben: APIClient, _ plans: String, _ visitor: APIClient, _ ada: APIClient
            ) async throws -> Void
    ) throws {
        try APIClient.run { ada, ben in
            try await ben.create("ben/secret/plans/a.txt", "plan a")
            try await ben.create("ben/secret/other.txt")
            try await test(ben, try await ben.id("ben/secret/plans"), ben.anonymous.at(2), ada)
        }
    }

    package static func page(_ url: String, _ visitor: APIClient) async throws -> String {
        try await visitor.expect(200, "GET \(url)", headers: self.browser).text
    }
}
