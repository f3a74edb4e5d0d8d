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

    private static func stored(_ testbed: Testbed) async throws -> Webhook? {
        let rows = await testbed.client.withAccess(on: testbed[0]) { access, _, deadline in
            try await ClusterReport(access.metadata.cluster, deadline: deadline)
                .webhooks(after: nil, limit: 1)
                .items
        }
        return try rows?.get().first
    }

    private static func isStoredInPlainText(_ testbed: Testbed) async throws -> Bool? {
        try await Self.stored(testbed).map { String(repairing: $0.encoded).contains("hush") }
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

    @Test func `a URL that release 0.1.0 has stored is encrypted`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let (testbed, receiver) = (ada.testbed, try await ada.receiver())
            try await ada.addWebhook(on: "ada:1", to: Self.url)
            let hook = try #require(try await Self.stored(testbed))
            let table = await testbed.cluster.groupTable()
            let group = try #require(table?.group(owning: hook.id.drive.slot))
            // Queries don't return the wrapped secret.
            let wrapped = await testbed.client.withAccess(on: testbed[0]) { access, _, deadline in
                try await access.metadata.cluster.generate(
                    .existing(.webhook(hook.id), secret: bytes(32)), deadline: deadline
                ).wrapped
            }
            let plain = CreateWebhook(
                hook.id, on: hook.folder, by: Subject(hook.creator, teams: []), epoch: hook.epoch,
                url: Self.url, wrappedSecret: try #require(try wrapped?.get()))
            _ = await testbed.cluster.submit(
                ChangeWebhook(.delete, hook.id, of: hook.creator), to: group)
            _ = await testbed.cluster.submit(plain, to: group)
            expectEqual(try await Self.isStoredInPlainText(testbed), true)
            try await Self.expectDelivery(of: "a", to: receiver, ada)
            try await ada.wait(.seconds(11))
            try await Self.expectDelivery(of: "b", to: receiver, ada)
            expectEqual(try await Self.isStoredInPlainText(testbed), false)
        }
    }
}
