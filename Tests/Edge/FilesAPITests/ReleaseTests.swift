import Catalog
import HTTPSyntax
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite struct ReleaseTests {
    @Test(arguments: [Release.clientHeader, Release.cacheNodeHeader])
    func `a sender that is too old is told so`(header: String) throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            for release in ["0.3.0", "\(Release.current)", "0.10.0", "1.0.0-rc1"] {
                try await ada.expect(200, "GET me", headers: [header: release])
            }
            let old = try await ada.expect(400, "GET me", headers: [header: "0.2.9"])
            expectTrue(old.string("detail").contains("Upgrade it to 0.3.0 or later"))
            for text in ["new", "0.4", "0..4", "0.4.0.1", "0.4.99999"] {
                try await ada.expect(400, "GET me", headers: [header: text])
            }
        }
    }

    /// The node acts like a release that serves at an earlier version than its routes need.
    @Test func `a route is refused until the cluster has its version`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (1, .release02)
        try Testbed(settings).run { testbed in
            let refusal = try await APIClient(testbed, "ada", token: "").anonymous
                .expect(501, "GET openapi.yaml")
            expectTrue(refusal.string("detail").contains("needs cluster version 4"))
        }
    }
}
