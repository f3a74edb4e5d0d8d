import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import Health
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

extension S3Client {
    /// Defines the targets `app` and `dead`, and starts the first.
    fileprivate func receiver(_ answer: @escaping FakeServer.Answer = { _ in .init(204) })
        async throws -> FakeServer
    {
        try await self.anonymous.testbed.configure(
            .bucketEvents,
            [
                "targets": "app http://app.example/hush\ndead http://dead.example/hush",
                "secret": Base64.encode(bytes(32)),
            ])
        return try await self.anonymous.testbed.serve("http://app.example", answer)
    }

    fileprivate func watch(_ rules: String, status: Int = 200) async throws {
        try await self.expect(
            status, "PUT ?notification",
            "<NotificationConfiguration>\(rules)</NotificationConfiguration>")
    }
}

extension FakeServer {
    /// The type and key of each event that it has received.
    fileprivate var events: [String] {
        self.requests.compactMap { JSONValue($0.body) }.map { body in
            let (name, key) = (body["EventName"]?.text ?? "", body["Key"]?.text ?? "")
            return "\(name.dropFirst("s3:Object".count)) \(key.dropFirst("photos/".count))"
        }
    }
}

@Suite struct EventTests {
    private static func rule(_ target: String = "app", _ more: String = "") -> String {
        "<QueueConfiguration><Queue>arn:minio:sqs::\(target):webhook</Queue>"
            + "<Event>s3:ObjectCreated:*</Event>\(more)</QueueConfiguration>"
    }

    @Test func `a configuration with anything unknown is refused`() throws {
        try S3Client.run { s3, _ in
            _ = try await s3.receiver()
            let filter = "<FilterRule><Name>infix</Name><Value>a</Value></FilterRule>"
            for rules in [
                Self.rule("other"), Self.rule("a:b"), Self.rule() + Self.rule(),
                Self.rule("app", "<Event>s3:ObjectAccessed:*</Event>"),
                Self.rule("app", "<Prefix>a</Prefix>"), "<EventBridgeConfiguration/>",
                Self.rule("app", "<Filter><S3Key>\(filter)</S3Key></Filter>"),
            ] { try await s3.watch(rules, status: 400) }
            try await s3.expect(200, "GET ?notification").hasXML(["QueueConfiguration": []])
        }
    }

    @Test func `a key's changes arrive in order, each under its own name`() throws {
        var settings = SimulatedClusterSettings()
        settings.access.chunkBytes = 20_000
        try S3Client.run(settings) { s3, _ in
            let app = try await s3.receiver()
            try await s3.watch(Self.rule("app", "<Event>s3:ObjectRemoved:*</Event>"))
            // It is long enough to become an implicit upload.
            try await s3.expect(200, "PUT a", body: bytes(20_000 * CatalogLimits.chunksPerRow + 1))
            try await s3.expect(204, "DELETE a?tagging")
            try await s3.setVersioning("Enabled")
            try await s3.expect(204, "DELETE a")
            try await s3.expect(204, "DELETE a?versionId=null")
            try await s3.anonymous.wait(.seconds(2))
            expectEqual(
                app.events, ["Created:Put a", "Removed:DeleteMarkerCreated a", "Removed:Delete a"])
        }
    }

    @Test func `neither a target that hangs nor a refused event delays the others`() throws {
        try S3Client.run { s3, _ in
            let client = s3.anonymous
            let isBroken = Mutex(true)
            let app = try await s3.receiver { request in
                let isBad = JSONValue(request.body)?["Key"]?.text == "photos/bad"
                return .init(isBad && isBroken.withLock { $0 } ? 500 : 200)
            }
            let dead = try await client.testbed.serve("http://dead.example") { _ in
                if isBroken.withLock({ $0 }) { try await client.wait(.seconds(600)) }
                return .init()
            }
            try await s3.watch(Self.rule("dead") + Self.rule())
            for key in ["bad", "a", "b"] { try await s3.expect(200, "PUT \(key)") }
            try await client.wait(.seconds(3))
            expectEqual(Set(app.events).count, 3)
            let attempts = dead.events.count
            isBroken.withLock { $0 = false }
            try await client.eventually { dead.events.count == attempts + 3 }
            expectEqual(app.events.count { $0 == "Created:Put a" }, 1)
        }
    }

    @Test(arguments: [400, 503] as [UInt16])
    func `more than a batch of refused events delay only their own keys`(status: UInt16) throws {
        try S3Client.run { s3, _ in
            let isBroken = Mutex(true)
            let accepted = Mutex<[String]>([])
            _ = try await s3.receiver { request in
                let body = JSONValue(request.body)
                let event = "\(body?["EventName"]?.text ?? "") \(body?["Key"]?.text ?? "")"
                if event.contains("Put photos/bad"), isBroken.withLock({ $0 }) {
                    return .init(status)
                }
                accepted.withLock { $0.append(event) }
                return .init()
            }
            try await s3.watch(Self.rule("app", "<Event>s3:ObjectRemoved:*</Event>"))
            for index in 0..<70 { try await s3.expect(200, "PUT bad\(index)") }
            try await s3.expect(204, "DELETE bad0")
            try await s3.expect(200, "PUT good")
            try await s3.anonymous.eventually { accepted.withLock { !$0.isEmpty } }
            expectEqual(accepted.withLock { $0 }, ["s3:ObjectCreated:Put photos/good"])
            isBroken.withLock { $0 = false }
            try await s3.anonymous.eventually { accepted.withLock { $0.count == 72 } }
            expectEqual(
                accepted.withLock { $0 }.filter { $0.hasSuffix("bad0") },
                ["s3:ObjectCreated:Put photos/bad0", "s3:ObjectRemoved:Delete photos/bad0"])
        }
    }

    @Test(.ci) func `a refused event is repeated while writes outrun the receiver`() throws {
        try S3Client.run { s3, _ in
            let app = try await s3.receiver { request in
                if JSONValue(request.body)?["Key"]?.text == "photos/bad" { return .init(400) }
                try await s3.anonymous.wait(.seconds(3))
                return .init()
            }
            try await s3.watch(Self.rule())
            for key in ["a", "a", "a", "a", "bad"] { try await s3.expect(200, "PUT \(key)") }
            for _ in 0..<15 {
                try await s3.expect(200, "PUT a")
                try await s3.anonymous.wait(.seconds(2))
            }
            expectTrue(app.events.count { $0 == "Created:Put bad" } > 1)
        }
    }

    @Test(.long) func `a large rejected backlog is repeated less often`() throws {
        try S3Client.run(within: .seconds(600)) { s3, _ in
            let requests = Mutex(0)
            _ = try await s3.receiver { _ in
                requests.withLock { $0 += 1 }
                return .init(404)
            }
            try await s3.watch(Self.rule())
            for index in 0..<300 { try await s3.expect(200, "PUT bad\(index)") }
            try await s3.anonymous.wait(.seconds(140))
            requests.withLock { $0 = 0 }
            try await s3.anonymous.wait(.seconds(300))
            let count = requests.withLock { $0 }
            expectTrue((300...600).contains(count), "\(count) requests")
        }
    }

    @Test(.long) func `a dead target raises a health check until it is removed`() throws {
        try S3Client.run { s3, _ in
            let client = s3.anonymous
            func details() throws -> [String] {
                HealthMonitor(try client.testbed.node(0).cluster).latest?.problems
                    .first { $0.check == .eventsFailing }?.details ?? []
            }
            _ = try await s3.receiver { _ in .init(503) }
            try await s3.watch(Self.rule())
            try await s3.expect(200, "PUT a")
            try await client.wait(.seconds(130))
            let text = try details().joined()
            expectTrue(
                text.hasSuffix("2 minutes: photos to app: app.example responded with status 503"),
                text)
            try await client.testbed.configure(.bucketEvents, ["targets": ""])
            try await client.wait(.seconds(70))
            expectEqual(try details(), [])
        }
    }

    @Test func `the next leader repeats an event with the same ID and body`() throws {
        try S3Client.run { s3, _ in
            let (client, cluster) = (s3.anonymous, s3.anonymous.testbed.cluster)
            let app = try await s3.receiver { _ in
                try await client.wait(.seconds(1))
                return .init()
            }
            try await s3.watch(Self.rule())
            let table = try #require(await cluster.groupTable())
            let slot = try #require(BucketName("photos")).slot
            let group = try #require(table.group(owning: slot) as GroupID?)
            let leader = try #require(await cluster.leader(of: group))
            try await s3.expect(200, "PUT a")
            try await client.eventually { app.events.count == 1 }
            leader.crash()
            try await client.wait(.seconds(15))
            expectEqual(app.events, ["Created:Put a", "Created:Put a"])
            expectEqual(Set(app.requests.map(\.body)).count, 1)
            expectEqual(
                Set(app.requests.compactMap { $0.head.headers.text("webhook-id") }).count, 1)
        }
    }
}
