import Catalog
import Compression
import Formats
import HTTPSyntax
import IORuntime
import MetaNode
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A greedy tenant and a victim for the rows of the table in ops/design/tenants.md (P15).
@Suite struct TenantIsolationTests {
    enum Row: String, CaseIterable {
        case commands, queries, searches, thumbnails, passwords, decoders, compressors
        case uploadMemory, readMemory, requestMemory, holdings, items
    }

    private typealias Users = Neighborhood<SimulatedCluster>

    @Test(.short, arguments: Row.allCases)
    func `a victim is served beside a greedy tenant`(row: Row) throws {
        try Self.run(row) { expectTrue($0.sparesVictim() && $0.otherErrors.isEmpty, "\($0)") }
    }

    /// A quota is no queue, so it stays on.
    @Test(.ci, arguments: Row.allCases.filter { $0 != .items })
    func `the victim suffers if tenants are ignored`(row: Row) throws {
        try SimulatedHooks(seed: 1, bug: .ignoreTenants).whileInstalled {
            try Self.run(row) { expectTrue(!$0.sparesVictim(), "\($0)") }
        }
    }

    @Test func `the design note names every row, and no other`() throws {
        let prefix = "TenantIsolationTests."
        let named = try Checkout.text("ops/design/tenants.md").split(separator: "`")
            .filter { $0.hasPrefix(prefix) }.map(String.init)
        expectEqual(Set(named), Set(Row.allCases.map { prefix + $0.rawValue }))
    }

    private static func run(
        _ row: Row, check: @escaping @Sendable (ContentionReport) -> Void
    ) throws {
        let names = BucketNames.inOneGroup(3, "user")
        var settings = SimulatedClusterSettings()
        // The other resources belong to one edge or one drive, so replicas would only cost time.
        settings.nodeCount = [.commands, .queries, .searches].contains(row) ? 3 : 1
        settings.buckets += (names + ["ada"]).compactMap { BucketName($0) }
        // The simulator's frequent flushes and sweeps would be a load of their own.
        (settings.log, settings.sweep) = (MetaLogSettings(), SweepSettings())
        if row == .uploadMemory { settings.access.intakeBudgetBytes = 512 << 10 }
        if row == .readMemory { settings.access.readBudgetBytes = 512 << 10 }
        try Testbed(settings).run { testbed in
            let edges = [SimulatedClient.edge(of: testbed[0])]
            let users = try await Users(
                administrator: Neighbor(APIClient(testbed, "ada"), edges: edges),
                greedy: Neighbor(APIClient(testbed, names[0]), edges: edges),
                victim: Neighbor(APIClient(testbed, names[1]), edges: edges), newcomer: names[2])
            await users.loop.spawn {
                do {
                    let contention = try await Self.contention(row, users)
                    for machine in testbed.cluster.machines { Self.slowDown(machine, for: row) }
                    check(try await users.measure(contention, samples: 3))
                } catch { Issue.record(error) }
            }.finished()
        }
    }

    /// Makes the row's resource the bottleneck, so that little load fills its queue.
    private static func slowDown(_ machine: SimulatedNode, for row: Row) {
        machine.disk.conditions.accessTime = .microseconds(1)...(.microseconds(2))
        machine.disk.conditions.bytesPerSecond = 100_000_000_000
        switch row {
        case .commands: machine.durations.lanes[.metadata] = .milliseconds(60)
        case .queries: machine.durations.lanes[.scan] = .milliseconds(20)
        case .searches: machine.durations.lanes[.search] = .milliseconds(20)
        case .passwords: machine.durations.lanes[.compute] = .milliseconds(100)
        case .compressors: machine.durations.lanes[.compute] = .seconds(1)
        case .thumbnails: machine.durations.isolated = .milliseconds(500)
        case .decoders, .uploadMemory, .readMemory, .requestMemory, .holdings, .items: break
        }
    }

    private static func contention(_ row: Row, _ users: Users) async throws -> Contention {
        let (upload, victim) = ("PUT content/\(users.greedy.name)/stalled", users.victim)
        switch row {
        case .commands: return try await users.refusedMoves(locks: 2, batches: 60, of: 64)
        case .queries: return try await users.catchingUp(changes: 10, devices: 56)
        case .searches: return try await users.searches(24, files: 10)
        case .thumbnails:
            let image = Array("GIF89a".utf8) + bytes(100)
            return users.thumbnails(slow: Array(repeating: image, count: 24), quick: image)
        case .passwords: return Self.signIns(users)
        case .decoders:
            let frame = Zstd.compress(bytes(100)[...], level: 1)
            let stall = Self.stall(users, upload, "Content-Encoding: zstd", after: [frame[0]])
            return Contention(width: 96, greedy: stall) {
                try await victim.send(
                    "PUT", "content/\(victim.name)/\($0)", body: frame,
                    headers: [("Content-Encoding", "zstd")])
            }
        case .compressors: return try await Self.compressedDownloads(users)
        case .uploadMemory:
            return Contention(width: 96, greedy: Self.stall(users, upload, after: [0])) {
                try await victim.put("\($0)", bytes(10_000))
            }
        case .requestMemory:
            // A shorter body needs no reservation.
            let padding = [UInt8](repeating: UInt8(ascii: " "), count: 65 << 10)
            let type = "application/json"
            let stall = Self.stall(users, "POST batch", "Content-Type: \(type)", after: padding)
            return Contention(width: 64, greedy: stall) {
                let change: JSONValue = ["action": "create-folder", "path": "\(victim.name)/\($0)"]
                try await victim.send(
                    "POST", "batch", body: padding + (["changes": [change]] as JSONValue).bytes,
                    headers: [("Content-Type", type)])
            }
        case .readMemory: return try await Self.stalledDownloads(users)
        case .holdings: return try await users.holdings()
        case .items: return try await users.emptyFiles()
        }
    }

    /// Returns a step that declares 4 MiB, sends only the start, and hangs up after some seconds.
    private static func stall(
        _ users: Users, _ line: String, _ headers: String..., after start: [UInt8]
    ) -> @Sendable (Int) async throws -> Void {
        { number in
            let request = try await OpenRequest(
                users.greedy.client, line, headers: headers + ["Content-Length: \(4 << 20)"],
                body: start)
            // If all hung up at once, the queue would be empty for a moment.
            try await users.loop.sleep(for: .seconds(2) + .milliseconds(number % 32 * 30))
            try await request.close()
        }
    }

    /// Downloads that are never read, each of other slices, beside one that is.
    private static func stalledDownloads(_ users: Users) async throws -> Contention {
        let (width, step) = (24, 512 << 10)
        try await users.greedy.put("film", bytes(width * step))
        // An edge would cache a file of one slice, and then need no memory to read it.
        try await users.victim.put("a", bytes(2 << 20))
        return Contention(
            width: width,
            greedy: { number in
                let start = number % width * step
                let request = try await OpenRequest(
                    users.greedy.client, "GET content/\(users.greedy.name)/film",
                    headers: ["Range: bytes=\(start)-\(start + step - 1)"])
                try await users.loop.sleep(for: .seconds(2) + .milliseconds(number % width * 30))
                try await request.close()
            },
            victim: { _ in
                try await users.victim.send(
                    "GET", "content/\(users.victim.name)/a", headers: [("Range", "bytes=0-29999")])
            })
    }

    /// Many compressed downloads, beside one that must be compressed too. That one is too short to
    /// need a compute thread, since only the real lane is fair.
    private static func compressedDownloads(_ users: Users) async throws -> Contention {
        try await users.greedy.put("a.txt", Array(repeating: 65, count: 10_000))
        try await users.victim.put("a.txt", Array(repeating: 65, count: 4_000))
        @Sendable func coding(for user: Neighbor<SimulatedCluster>) async throws -> String? {
            try await user.send(
                "GET", "content/\(user.name)/a.txt", headers: [("Accept-Encoding", "gzip")]
            ).headers.text("content-encoding")
        }
        return Contention(
            width: 32, greedy: { _ in _ = try await coding(for: users.greedy) },
            victim: { _ in
                if try await coding(for: users.victim) == nil {
                    throw ResponseError("uncompressed")
                }
            })
    }

    /// Many sign-ins from one address, beside one from another.
    private static func signIns(_ users: Users) -> Contention {
        let elsewhere = users.victim.client.cluster.simulator.makeNode("victim", host: "10.0.7.1")
        let password: JSONValue = ["password": .text(APIClient.password)]
        let stranger = Neighbor(users.greedy.client.anonymous, edges: users.greedy.edges)
        return Contention(
            width: 20,
            greedy: { _ in
                let account = password.with(["username": .text(stranger.name)])
                try await stranger.send("POST", "sessions", account, refusals: [429])
            },
            victim: { _ in
                let response = await stranger.client.attempt(
                    "POST", "/v1/sessions", headers: [("Content-Type", "application/json")],
                    body: password.with(["username": .text(users.victim.name)]).bytes,
                    at: stranger.edges[0], from: elsewhere)
                if response?.isSuccess != true { throw ResponseError(response?.text ?? "timeout") }
            })
    }
}
