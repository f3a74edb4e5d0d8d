import Catalog
import ClusterClient
import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

@Suite struct WebhookTests {
    @Test func `a change leaves within two seconds, beside receivers that hang`() throws {
        try APIClient.run { ada, ben in
            let receiver = try await ben.receiver()
            let hung = try await ben.testbed.serve("http://hung.example") { _ in
                try await ben.wait(.seconds(600))
                return .init()
            }
            for _ in 1...3 { try await ben.addWebhook(on: "ben:1", to: "http://hung.example") }
            let secret = try await ben.addWebhook(on: "ben:1").string("secret")
            for index in 0..<6 {
                let start = ben.testbed.simulator.now
                try await ben.create("ben/\(index)")
                try await ben.eventually { receiver.paths.contains("\(index)") }
                expectTrue(try #require(receiver.requests.last).time - start < .seconds(1))
                try await ben.wait(.milliseconds(730))
            }
            receiver.expectSigned(with: secret)
            expectEqual(hung.requests.count, 3)
            try await ben.wait(.seconds(12))
            let listed = try await ben.get("webhooks")
            expectEqual(
                listed.rows("webhooks", "status"), ["retrying", "retrying", "retrying", "active"])
            expectTrue(listed.string("webhooks.0.detail").contains("didn't respond in time"))
            expectTrue(!listed.text.contains(secret.dropFirst(6)))
            expectEqual(try await ada.get("webhooks").list("webhooks"), [])
            expectTrue(try await ben.auditLog("ben").contains("webhookCreated ben hooks.example"))
        }
    }

    @Test(.ci, arguments: [1, 2] as [UInt64])
    func `every change is delivered, although leaders die and the slot moves`(seed: UInt64) throws {
        try APIClient.run(seed: seed) { _, ben in
            // It answers slowly, so that leaders die between sending and recording.
            let receiver = try await ben.testbed.serve("https://hooks.example") { _ in
                try await ben.wait(.milliseconds(300))
                return .init()
            }
            let secret = try await ben.addWebhook(on: "ben:1").string("secret")
            let (cluster, slot) = (ben.testbed.cluster, try #require(UserName("ben")).slot)
            var names: [String] = []
            for round in 0..<6 {
                let table = try #require(await cluster.groupTable())
                let group = try #require(table.group(owning: slot) as GroupID?)
                names.append("\(round)")
                try await ben.eventually {
                    try await ben.request("PUT content/ben/\(round)", text: "x").status.isSuccess
                }
                // Every other time, before the message has left.
                if round % 2 == 0 {
                    try await ben.eventually { receiver.paths.contains("\(round)") }
                }
                if round % 3 == 2 {
                    let other = try #require(
                        table.groups.first { ![.system, group].contains($0.id) })
                    _ = await cluster.moveSlots(SlotRange(first: slot, last: slot), to: other.id)
                }
                let leader = try #require(await cluster.leader(of: group))
                leader.crash()
                try await ben.wait(.seconds(3))
                cluster.restart(leader)
                try await ben.testbed.wait("it rejoins") { $0.cluster.running.count == 3 }
                expectTrue(await cluster.awaitSlotMoves(within: .seconds(60)))
                try await ben.eventually { Set(receiver.paths) == Set(names) }
            }
            expectTrue(receiver.paths.count > names.count, "no message was repeated")
            receiver.expectSigned(with: secret)
        }
    }

    @Test func `failures are retried and shown without the response, and 410 disables`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let statuses = Mutex<[UInt16]>([200, 200, 410, 302, 500])
            let receiver = try await ben.testbed.serve("https://hooks.example") { _ in
                .init(
                    statuses.withLock { $0.popLast() } ?? 200, "internal data",
                    headers: [("Location", "https://hooks.example/internal")])
            }
            let id = try await ben.addWebhook(on: "ben:1").string("id")
            try await ben.create("ben/a")
            try await ben.eventually { try await ben.get("me/notifications").value("unread") == 1 }
            try await ben.get("me/notifications").has([
                "notifications": [["kind": "webhookDisabled", "name": "hooks.example"]]
            ])
            try await ben.create("ben/b")
            try await ben.wait(.seconds(30))
            expectEqual(receiver.paths, ["a", "a", "a"])
            expectEqual(Set(receiver.requests.map { $0.head.headers.text("webhook-id") }).count, 1)
            let listed = try await ben.get("webhooks")
            expectEqual(listed.string("webhooks.0.status"), "disabled")
            expectEqual(listed.list("webhooks.0.deliveries").map { $0["status"] }, [410, 302, 500])
            expectTrue(!listed.text.contains("internal"))
            let findings = try await ada.expect(200, "POST config/webhooks/test", [:])
            expectEqual(
                findings.string("findings.1.text"), "\(id) of ben, to hooks.example: status 410")
            try await ben.expect(204, "POST webhooks/\(id)/enable")
            try await ben.eventually { receiver.paths == ["a", "a", "a", "a", "b"] }
            let metrics = try ben.testbed.node(0).registry.exposition
            expectTrue(metrics.contains("\nholdfast_webhook_failures_total 3\n"))
        }
    }

    @Test func `a private address is reached only once the operator allows it`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let receiver = try await ben.testbed.serve("http://lan.example", at: "192.168.1.9") {
                _ in .init()
            }
            let id = try await ben.addWebhook(on: "ben:1", to: "http://lan.example").string("id")
            try await ben.create("ben/a")
            let refused = try await ben.expect(200, "POST webhooks/\(id)/test")
            refused.has(["succeeded": false, "status": .null, "test": true])
            expectTrue(refused.string("detail").contains("private address"))
            expectEqual(receiver.requests.count, 0)
            try await ben.testbed.configure(.network, ["allow": "lan.example:80"])
            try await ben.expect(200, "POST webhooks/\(id)/test").has(["status": 200])
            try await ben.eventually { receiver.paths == ["a"] }
            for url in [
                "ftp://a.example", "https://user:word@a.example", "https://a.example/\r\nX",
            ] {
                try await ben.expect(400, "POST webhooks", ["folder_id": "ben:1", "url": "\(url)"])
            }
        }
    }

    @Test func `a webhook doesn't reach a node at an address that its peers don't use`() throws {
        try APIClient.run(nodeCount: 3) { _, ben in
            let (testbed, receiver) = (ben.testbed, try await ben.receiver())
            let id = try await ben.addWebhook(on: "ben:1").string("id")
            try await ben.expect(200, "POST webhooks/\(id)/test").has(["status": 204])
            // While it is down, the node doesn't correct its record.
            let node = try #require(try testbed.node(0).cluster.nodes.last)
            testbed[2].crash()
            let set = SetNodeAddress(
                node.address, of: node.id, publicHosts: [receiver.machine.host])
            try await ben.wait(.seconds(10))
            _ = try await testbed.submit(AnyCommand(set), in: .system)
            try await ben.wait(.seconds(10))
            let refused = try await ben.expect(200, "POST webhooks/\(id)/test")
            expectTrue(refused.string("detail").contains("that of a node"))
            expectEqual(receiver.requests.count, 1)
        }
    }

    @Test func `a webhook is suspended and revoked like an access key`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let receiver = try await ben.receiver()
            try await ada.grant("viewer", on: "ada:1", to: "ben")
            try await ben.addWebhook(on: "ada:1")
            for (line, off, on) in [
                ("PATCH users/ben", ["disabled": true], ["disabled": false]),
                ("PATCH config/webhooks", ["enabled": "off"], ["enabled": "on"]),
            ] as [(String, JSONValue, JSONValue)] {
                let count = receiver.requests.count
                expectTrue(try await ada.request(line, off).status.isSuccess)
                try await ada.create("ada/\(count)")
                try await ada.wait(.seconds(5))
                expectEqual(receiver.requests.count, count)
                try await ada.get("cluster/webhooks").has(["webhooks": [["status": "suspended"]]])
                expectTrue(try await ada.request(line, on).status.isSuccess)
                try await ada.eventually { receiver.paths.last == "\(count)" }
            }
            try await ada.expect(201, "POST users/ben/invitation")
            try await ada.create("ada/after the reset")
            try await ada.wait(.seconds(5))
            expectEqual(receiver.paths, ["0", "1"])
            expectEqual(try await ada.get("cluster/webhooks").list("webhooks"), [])
        }
    }

    @Test func `a webhook ends with a membership, or when an administrator revokes it`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            try await ben.addWebhook(on: "crew:1")
            let own = try await ben.addWebhook(on: "ben:1").string("id")
            try await ada.expect(204, "DELETE teams/crew/members/ben")
            try await ben.eventually {
                try await ben.get("webhooks").rows("webhooks", "id") == [own]
            }
            try await ada.get("cluster/webhooks").has([
                "webhooks": [["host": "hooks.example", "url": .null, "path": .null]]
            ])
            try await ada.expect(204, "DELETE cluster/webhooks/\(own)")
            expectEqual(try await ben.get("webhooks").list("webhooks"), [])
            try await ada.testbed.configure(.webhooks, ["enabled": "off"])
            let body: JSONValue = ["folder_id": "ben:1", "url": "https://hooks.example"]
            _ = try await ben.expect(403, "POST webhooks", body).hasCode("webhooks-off")
        }
    }

    @Test func `a creator who loses access is notified of each deleted webhook`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            for host in ["a", "b"] {
                try await ben.addWebhook(on: "crew:1", to: "https://\(host).example")
            }
            try await ada.expect(204, "DELETE teams/crew/members/ben")
            try await ben.wait(.seconds(3))
            let inbox = try await ben.get("me/notifications").rows("notifications", "kind", "name")
            expectEqual(
                inbox.sorted(),
                ["addedToTeam crew", "webhookDeleted a.example", "webhookDeleted b.example"])
        }
    }

    @Test(.full) func `creating one needs a recent sign-in, and a user has at most twenty`() throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            try await ada.grant("viewer", on: "ada:1", to: "ben")
            for index in 0..<20 { try await ben.addWebhook(on: index < 10 ? "ben:1" : "crew:1") }
            let body: JSONValue = ["folder_id": "ada:1", "url": "https://hooks.example"]
            _ = try await ben.expect(409, "POST webhooks", body).hasCode("too-many")
            try await ben.wait(.seconds(601))
            _ = try await ben.expect(403, "POST webhooks", body).hasCode(
                "reauthentication-required")
        }
    }

    @Test func `users whose receivers hang can't take all permits`() throws {
        let permits = DeliveryPermits<WebhookID, UserName>(maxPerHolder: Webhook.maxPerUser)
        let drive = try #require(BucketName("crew"))
        func take(_ count: UInt64, as user: UInt64) throws -> Int {
            let name = try #require(UserName("user\(user)"))
            return permits.take(Array(0..<count)) { (WebhookID(user * 100 + $0, in: drive), name) }
                .count
        }
        try expectEqual((1...6).map { try take(30, as: $0) }, [20, 20, 20, 4, 1, 1])
        permits.release(WebhookID(600, in: drive))
        try expectEqual([take(1, as: 5), take(2, as: 6)], [0, 1])
    }
}
