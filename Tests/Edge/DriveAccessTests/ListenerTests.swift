import Catalog
import DriveAccess
import Formats
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

extension APIClient {
    /// The number of queries that the client's edge has sent.
    var edgeQueries: Int {
        get throws {
            let prefix = "holdfast_cluster_queries_total "
            let lines = try self.testbed.node(self.edge).registry.exposition
                .splitBytes(separator: "\n")
            let line = try #require(lines.first { $0.hasPrefix(prefix) })
            return try #require(Int(line.dropFirst(prefix.count)))
        }
    }

    /// Opens a WebSocket, and waits until it is idle.
    fileprivate func listen(_ query: String = "") async throws -> OpenRequest {
        let socket = try await OpenRequest(
            self, "GET notifications\(query)", headers: OpenRequest.upgrade)
        expectEqual(try await socket.read(for: .milliseconds(200)).status, 101)
        return socket
    }

    /// Starts a long poll of a folder's changes.
    fileprivate func poll(_ id: String) async throws -> OpenRequest {
        let cursor = try await self.get("changes?folder=\(id)").string("cursor")
        return try await OpenRequest(self, "GET changes?folder=\(id)&since=\(cursor)&wait=60")
    }

    /// Shares a folder with a user, who accepts it. Returns its ID.
    fileprivate func share(_ path: String, with user: APIClient) async throws -> String {
        let id = try await self.id(path)
        try await self.grant("viewer", on: id, to: user.name)
        try await user.accept(id)
        return id
    }
}

extension OpenRequest {
    /// Returns the IDs in the short text frames that arrive within a second.
    fileprivate func messages() async throws -> [String] {
        var frames = try await self.read(for: .seconds(1)).bytes[...]
        var ids: [String] = []
        while let kind = frames.popFirst(), let count = frames.popFirst().map({ Int($0) }) {
            if kind == 0x81, let message = JSONValue(Array(frames.prefix(count))) {
                ids.append(message.string("id"))
            }
            frames = frames.dropFirst(count)
        }
        return ids
    }
}

/// The tenants of the watches that have been woken, in order.
private final class Wakeups: Sendable {
    private let state = Mutex<[String]>([])

    var tenants: [String] { self.state.withLock { $0 } }
    func add(_ tenant: String) { self.state.withLock { $0.append(tenant) } }
}

/// What long polls and WebSockets cost, and what wakes them. They listen at the third edge.
@Suite struct ListenerTests {
    /// More listeners than the number by which an edge's background queries vary.
    private static let count = 12

    /// Returns the queries that an edge sends during some work, and in the second after it.
    private static func queries(
        at client: APIClient, _ work: () async throws -> Void
    ) async throws -> Int {
        let before = try client.edgeQueries
        try await work()
        try await client.wait(.seconds(1))
        return try client.edgeQueries - before
    }

    @Test(.ci) func `idle listeners cost no query, and get a heartbeat`() throws {
        try APIClient.run { _, user in
            let ben = user.at(2)
            try await ben.wait(.seconds(2))
            let background = try await Self.queries(at: ben) { try await ben.wait(.seconds(30)) }
            var listeners: [OpenRequest] = []
            for _ in 0..<Self.count {
                listeners += [try await ben.poll("ben:1"), try await ben.listen()]
            }
            try await ben.wait(.seconds(2))
            let idle = try await Self.queries(at: ben) { try await ben.wait(.seconds(30)) }
            expectTrue(idle < background + Self.count, "\(idle), and \(background) without them")
            expectEqual(try await listeners[0].read(for: .milliseconds(1)).bytes, [])
            expectEqual(try await listeners[1].read(for: .milliseconds(1)).bytes, [0x8a, 0])
        }
    }

    @Test(.ci) func `private changes cost no query for the recipients of another folder`() throws {
        try APIClient.run { ada, user in
            let ben = user.at(2)
            for name in ["work/shared", "private", "other"] {
                try await ada.create("ada/\(name)/a")
            }
            let id = try await ada.share("ada/work/shared", with: ben)
            let (hidden, other) = (try await ada.id("ada/private"), try await ada.id("ada/other"))
            var listeners: [OpenRequest] = []
            for _ in 0..<Self.count {
                listeners += [try await ben.poll(id), try await ben.listen()]
            }
            try await ben.wait(.seconds(2))
            let background = try await Self.queries(at: ben) {}
            let cost = try await Self.queries(at: ben) {
                try await ada.put("ada/private/a", "new")
                try await ada.put("ada/work/beside", "new")
                try await ada.expect(200, "PATCH files/\(hidden)", ["parent_id": .text(other)])
                try await ada.request("DELETE files/\(other)")
            }
            expectTrue(cost < background + Self.count, "\(cost), and \(background) without them")
            try await ada.put("ada/work/shared/a", "new")
            expectEqual(try await listeners[1].messages(), [id])
            expectEqual(try await listeners[0].read().status, 200)
        }
    }

    @Test func `a recipient learns when a hidden ancestor is deleted, or the grant revoked`() throws
    {
        try APIClient.run { ada, ben in
            for name in ["work/shared/a", "file"] { try await ada.create("ada/\(name)") }
            let folder = try await ada.share("ada/work/shared", with: ben)
            let file = try await ada.share("ada/file", with: ben)
            let socket = try await ben.at(2).listen()
            let ancestor = try await ada.id("ada/work")
            try await ada.request("DELETE files/\(ancestor)")
            expectEqual(try await socket.messages(), [folder])
            try await ada.put("ada/file", "new")
            expectEqual(try await socket.messages(), [file])
            try await ada.expect(204, "DELETE files/\(file)/grants/ben")
            expectEqual(try await socket.messages(), [file])
            try await ada.put("ada/file", "newer")
            expectEqual(try await socket.messages(), [])
        }
    }

    @Test func `a long poll ends when its folder is moved out of the share`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/shared/middle/inner/a")
            _ = try await ada.share("ada/shared", with: ben)
            let poll = try await ben.at(2).poll(ada.id("ada/shared/middle/inner"))
            expectEqual(try await poll.read(for: .seconds(2)).bytes, [])
            let middle = try await ada.id("ada/shared/middle")
            try await ada.expect(200, "PATCH files/\(middle)", ["parent_id": "ada:1"])
            expectEqual(try await poll.read(for: .seconds(1)).status, 404)
        }
    }

    @Test func `a share that isn't accepted is an event of the account, and followed on request`()
        throws
    {
        try APIClient.run { ada, ben in
            try await ada.create("ada/offer/a")
            let id = try await ada.id("ada/offer")
            try await ben.expect(404, "GET notifications?wait=0&folder=\(id)")
            let socket = try await ben.at(2).listen("?account=true")
            for role in ["viewer", "editor"] {
                try await ada.grant(role, on: id, to: "ben")
                try await ada.wait(.seconds(1))
                expectEqual(Set(try await socket.messages()), ["account"])
            }
            expectEqual(try await ben.get("notifications?wait=0").rows("folders", "id"), ["ben:1"])
            let named = try await ben.at(2).listen("?folder=\(id)")
            try await ada.put("ada/offer/a", "new")
            expectEqual(try await named.messages(), [id])
            expectEqual(try await socket.messages(), [])
            try await ada.expect(204, "DELETE files/\(id)/grants/ben")
            try await ada.wait(.seconds(1))
            expectEqual(Set(try await socket.messages()), ["account"])
            let last = try await named.read(for: .seconds(1))
            expectTrue(last.isClosed && !last.bytes.isEmpty)
        }
    }

    @Test func `the sender of a declined share can't wake its recipient`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/offer/a")
            let id = try await ada.share("ada/offer", with: ben)
            try await ben.expect(204, "PATCH shares/with-me/\(id)", ["state": "declined"])
            let socket = try await ben.at(2).listen("?account=true")
            _ = try await socket.read(for: .seconds(2))
            try await ada.grant("editor", on: id, to: "ben")
            try await ada.wait(.seconds(1))
            expectEqual(try await socket.messages(), [])
        }
    }

    @Test func `a broadcast to all users wakes a listener of the account`() throws {
        try MailFixture.run { world in
            let ben = world.ben
            ben.testbed.simulator.network.names["other.example"] = ["93.184.216.7"]
            let socket = try await ben.listen("?account=true")
            try await ben.wait(.seconds(4))
            _ = try await socket.messages()
            try await world.ada.expect(200, "PATCH config/mail", ["host": "other.example"])
            try await ben.wait(.seconds(4))
            expectEqual(try await socket.messages(), ["account"])
        }
    }

    @Test func `a listener follows a drive that its team gets later`() throws {
        try APIClient.run(withSlotsFor: ["crew-plans"]) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            try await ben.wait(.seconds(2))
            let socket = try await ben.at(2).listen()
            try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
            try await ben.wait(.seconds(1))
            expectEqual(try await socket.messages(), ["crew-plans:1"])
        }
    }

    @Test(.ci) func `an edge that is cut off sends nothing, and drops its listeners`() throws {
        try APIClient.run { _, ben in
            let session = try await ben.signIn()
            let socket = try await session.at(2).listen()
            let testbed = ben.testbed
            testbed.simulator.network.partition([testbed[2]], from: [testbed[0], testbed[1]])
            try await ben.wait(.seconds(3))
            try await session.expect(204, "DELETE sessions/current")
            try await ben.create("ben/later")
            let received = try await socket.read(for: .seconds(15))
            expectTrue(received.isClosed && received.bytes.isEmpty, received.text)
        }
    }

    @Test(.ci) func `a revocation that an edge has missed closes the socket once it is back`()
        throws
    {
        try APIClient.run { _, ben in
            let session = try await ben.signIn()
            let socket = try await session.at(2).listen()
            let testbed = ben.testbed
            testbed.simulator.network.partition([testbed[2]], from: [testbed[0], testbed[1]])
            try await session.expect(204, "DELETE sessions/current")
            testbed.simulator.network.heal()
            expectTrue(try await socket.read(for: .seconds(5)).isClosed)
        }
    }

    @Test func `a session's expiry closes its socket and ends its long poll`() throws {
        let name = try #require(UserName("cleo"))
        try APIClient.run(withSlotsFor: ["cleo"]) { _, ben in
            let token = try await ben.testbed.signIn(name, lifetimeSeconds: 5)
            let session = APIClient(ben.testbed, "cleo", token: token).at(2)
            let (socket, poll) = (try await session.listen(), try await session.poll("cleo:1"))
            expectTrue(try await !socket.read(for: .seconds(3)).isClosed)
            // A group judges by the time of its last entry.
            try await ben.wait(.seconds(2))
            try await ben.create("ben/a")
            expectTrue(try await socket.read(for: .seconds(1)).isClosed)
            expectTrue([200, 401].contains(try await poll.read(for: .milliseconds(1)).status))
        }
    }

    @Test func `listeners arrive and are woken at a bounded rate, and tenants take turns`() throws {
        let name = try #require(UserName("ben"))
        try APIClient.run { _, ben in
            try await ben.testbed.retry {
                await $0.withAccess(on: ben.testbed[0]) { access, loop, deadline in
                    let watchers = DriveAccess(access).watchers
                    let turns = DriveWatchers.turnsPerLoop * access.environment.loops.count
                    let began = loop.now
                    let admitted = await Array(0..<turns + 600).concurrentMap { _ -> Bool in
                        (try? await watchers.admit(on: loop)) != nil
                    }
                    let refused = admitted.filter { !$0 }.count
                    expectTrue((1...100).contains(refused), "\(refused)")
                    expectTrue(loop.now - began >= .milliseconds(25) * (500 / turns))

                    let woken = Wakeups()
                    for tenant in Array(repeating: "crowd", count: 10 * turns) + ["single"] {
                        try await TenantContext(.user(tenant)).run {
                            let watch = watchers.makeWatch()
                            watch.onChange { woken.add(tenant) }
                            try await watch.follow(
                                WatchTopic.all(in: name.drive), since: loop.now, deadline: deadline)
                        }
                    }
                    // The first update of a stream resets it, or replays the drive's creation.
                    while woken.tenants.isEmpty { try await loop.sleep(for: .milliseconds(1)) }
                    expectEqual(woken.tenants.count, turns)
                    try await loop.sleep(for: .milliseconds(30))
                    expectTrue(woken.tenants.contains("single") && woken.tenants.count <= 2 * turns)
                }
            }
        }
    }
}
