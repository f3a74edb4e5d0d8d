import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing
import Wire

/// A webhook's URL is a secret of its creator.
@Suite(.short) struct WebhookURLTests {
    private static let url = "https://hooks.example/hush"

    private static func isStoredInPlainText(_ testbed: Testbed) async throws -> Bool? {
        let rows = await testbed.client.withAccess(on: testbed[0]) { access, _, deadline in
            try await ClusterReport(access.metadata.cluster, deadline: deadline)
                .webhooks(after: nil, limit: 1)
                .items
        }
        return try rows?.get().first.map { String(repairing: $0.encoded).contains("hush") }
    }

    private static func expectDelivery(of name: String, to receiver: FakeServer, _ ada: APIClient)
        async throws
    {
        try await ada.put("ada/\(name)", "x")
        try await ada.eventually { receiver.paths.contains(name) }
        expectEqual(receiver.requests.last.map { Array($0.head.path) }, Array("/hush".utf8))
        expectEqual(try await ada.get("webhooks").rows("webhooks", "url"), [Self.url])
    }

    @Test func `a new webhook's URL is stored encrypted`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            try await ada.addWebhook(on: "ada:1", to: Self.url)
            expectEqual(try await Self.isStoredInPlainText(ada.testbed), false)
            try await Self.expectDelivery(of: "a", to: ada.receiver(), ada)
        }
    }

    @Test func `an existing URL is encrypted once the upgrade is confirmed`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.release = .bucketTags
        settings.buckets.append(try #require(BucketName("ada")))
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let receiver = try await ada.receiver()
            try await ada.addWebhook(on: "ada:1", to: Self.url)
            testbed.cluster.install(.secondRelease, on: testbed[0])
            try await testbed.restartEveryNode()
            try await Self.expectDelivery(of: "a", to: receiver, ada)
            expectEqual(try await Self.isStoredInPlainText(testbed), true)
            try await ada.eventually {
                await testbed.cluster.submit(RaiseClusterVersion(to: .secondRelease))
                    == .clusterVersion(.secondRelease)
            }
            try await ada.wait(.seconds(11))
            try await Self.expectDelivery(of: "b", to: receiver, ada)
            expectEqual(try await Self.isStoredInPlainText(testbed), false)
        }
    }
}
