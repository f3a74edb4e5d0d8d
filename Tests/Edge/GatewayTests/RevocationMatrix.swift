import Catalog
import Formats
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

/// Crosses one revocation with every credential of a new user.
///
/// Every probe goes to an edge, and every download of a file also to a cache node. At each, it is
/// in progress during the revocation, and is sent again afterwards. If it leaves a lease, it is
/// also in progress under that lease, and tries to hit it a second after the revocation.
struct RevocationMatrix: Sendable {
    private struct Cell {
        let probe: RevocationProbe
        let machine: SimulatedNode
        let isAtEdge: Bool

        var hasLease: Bool { self.isAtEdge ? self.probe.isCacheable : self.probe.isCacheableAtNode }
    }

    /// Makes an edge or a cache node pass over its lease, and replace it.
    private static let reload = ["Cache-Control: no-cache"]
    /// The time for setting up the account and its requests, before anything expires.
    private static let setupSeconds: Int64 = 16

    let ada: APIClient
    let account: RevocationAccount
    /// A cache node without forwarding, and one with it.
    let cache: SimulatedNode
    private let forwardingCache: SimulatedNode
    let revocation: Revocation
    /// The second at which access expires, if that is the revocation.
    private let expiry: Int64?

    /// Runs a test for each revocation in turn, in one cluster.
    static func run(
        _ revocations: [Revocation],
        _ test: @escaping @Sendable (RevocationMatrix) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        // Access keys have random slots.
        settings.hasAllSlots = true
        // Stalled downloads take their memory from the slice cache.
        settings.access.cacheBytes = 32 << 20
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            testbed.simulator.network.streamBufferBytes = Testbed.socketBufferBytes
            let ada = try await APIClient(testbed, "ada")
            let cache = try await testbed.addCache(networks: ["10.0.0.0/8"])
            try await testbed.cluster.changeCacheSite(
                of: cache.id, by: testbed.cluster.makeOperator()
            ) { $0.redirectsLinks = true }
            let caches = (cache.machine, try await testbed.addCache(allowsForwarding: true).machine)
            for (number, revocation) in revocations.enumerated() {
                let ben = try await APIClient(testbed, "ben\(number)")
                let matrix = try await RevocationMatrix(revocation, of: ben, by: ada, caches)
                try await test(matrix)
                // The next user gets a new `docs`, unless this one is gone or isn't ada's.
                try await ada.request(
                    "PATCH files/\(matrix.account.folder)", ["name": .text("docs\(number)")])
            }
        }
    }

    /// Gives a user the permission that the revocation may take away, and every credential.
    private init(
        _ revocation: Revocation, of ben: APIClient, by ada: APIClient,
        _ caches: (SimulatedNode, SimulatedNode)
    ) async throws {
        (self.cache, self.forwardingCache) = caches
        let end = ada.testbed[0].environment.wallClock.seconds + Self.setupSeconds
        self.expiry = [.expireShare, .expireCredentials].contains(revocation) ? end : nil
        let drive = [.leaveTeam: "crew", .forbidMemberLinks: "club"][revocation] ?? "ada"
        if drive != "ada" {
            try await ada.call("POST", "/v1/teams", ["name": .text(drive)])
            try await ada.call("PATCH", "/v1/teams/\(drive)", ["member_links": true])
            try await ada.call(
                "PUT", "/v1/teams/\(drive)/members/\(ben.name)",
                ["role": .text(revocation == .leaveTeam ? "manager" : "editor")])
        } else {
            var grant: JSONValue = ["username": .text(ben.name), "role": "manager"]
            if revocation == .expireShare {
                let time = ISOTime.textInSeconds(Timestamp(milliseconds: end * 1_000))
                grant = grant.with(["expires_at": .text(time)])
            }
            try await ada.call("POST", "/v1/files/ada:1/grants", grant)
        }
        self.account = try await RevocationAccount(
            ben, drive: drive, isComplete: true,
            expiry: revocation == .expireCredentials ? end : nil)
        (self.ada, self.revocation) = (ada, revocation)
    }

    /// Revokes, and describes each request that ends otherwise than it should.
    func wrongCells(of probes: [RevocationProbe]) async throws -> [String] {
        let (ben, revocation) = (self.account.ben, self.revocation)
        let cells = probes.filter(revocation.concerns).flatMap { probe in
            let cache = probe.credential.needsForwarding ? self.forwardingCache : self.cache
            return [Cell(probe: probe, machine: ben.testbed[1], isAtEdge: true)]
                + (probe.isFile ? [Cell(probe: probe, machine: cache, isAtEdge: false)] : [])
        }
        let leased = cells.filter(\.hasLease)
        var wrong: [String] = []
        // This fills the cache node, and makes the edge follow the groups, which drops its leases.
        for cell in leased {
            let outcome = try await cell.probe.finish(cell.probe.begin(ben, at: cell.machine))
            wrong += Self.judge("first request", cell, outcome, mustStop: false)
        }
        try await ben.wait(.milliseconds(300))
        let running = try await self.begin(cells.filter { !$0.probe.isThumbnail }, Self.reload)
        try await ben.wait(.milliseconds(300))
        for cell in leased {
            // The second lease comes from warm caches, whose hits must be recorded as well.
            for _ in 0..<2 {
                _ = try await cell.probe.peek(ben, at: cell.machine, adding: Self.reload)
            }
            if try await !cell.probe.peek(ben, at: cell.machine).isHit {
                wrong.append("no lease for \(Self.name(of: cell))")
            }
        }
        let hits = try await self.begin(leased.filter { !$0.probe.isThumbnail }, [])
        try await ben.wait(.milliseconds(100))

        try await self.revoke()
        for cell in leased {
            let outcome = try await cell.probe.peek(ben, at: cell.machine).outcome
            wrong += Self.judge("lease hit", cell, outcome, mustStop: revocation.stops(cell.probe))
        }
        wrong += try await self.finish("running lease hit", hits, revocation.cuts)
        wrong += try await self.finish("running request", running, revocation.cuts)
        wrong += try await self.send("new request", cells, revocation.stops)

        guard try await revocation.undo(for: ben, by: self.ada) else { return wrong }
        try await ben.waitForRevocation()
        // A disabled user's unfinished upload in another user's drive has been released.
        return wrong
            + (try await self.send("restored request", cells) {
                revocation == .disableUser && $0.line.contains("/v1/uploads/ada:")
            })
    }

    /// Returns a second after the revocation.
    private func revoke() async throws {
        try await self.revocation.carryOut(self.account, by: self.ada)
        if let expiry {
            let now = self.ada.testbed[0].environment.wallClock
            let left = Timestamp(milliseconds: expiry * 1_000) - now
            try #require(left > .seconds(4), "the setup took too long")
            // A share ends within five seconds of its date. A lifetime counts from within a second.
            try await self.ada.wait(left + .seconds(self.revocation == .expireShare ? 4 : 1))
        }
        try await self.ada.waitForRevocation()
    }

    private func begin(_ cells: [Cell], _ headers: [String]) async throws -> [(Cell, OpenRequest)] {
        var requests: [(Cell, OpenRequest)] = []
        for cell in cells {
            let request = try await cell.probe.begin(
                self.account.ben, at: cell.machine, adding: cell.hasLease ? headers : [])
            requests.append((cell, request))
        }
        return requests
    }

    /// Sends new requests, which stay open until their checks have been repeated.
    private func send(
        _ phase: String, _ cells: [Cell], _ mustStop: (RevocationProbe) -> Bool?
    ) async throws -> [String] {
        let requests = try await self.begin(cells, Self.reload)
        try await self.ada.waitForRevocation()
        return try await self.finish(phase, requests, mustStop)
    }

    private func finish(
        _ phase: String, _ requests: [(Cell, OpenRequest)], _ mustStop: (RevocationProbe) -> Bool?
    ) async throws -> [String] {
        var wrong: [String] = []
        // The long polls come first: a completed upload would wake them.
        for (cell, request) in requests.reversed() {
            let outcome = try await cell.probe.finish(request)
            try await request.close()
            // A write that assumes a membership that has ended must be sent again.
            if outcome == .unavailable, self.revocation == .leaveTeam, phase == "running request" {
                continue
            }
            wrong += Self.judge(phase, cell, outcome, mustStop: mustStop(cell.probe))
        }
        return wrong
    }

    private static func judge(
        _ phase: String, _ cell: Cell, _ outcome: RevocationProbe.Outcome, mustStop: Bool?
    ) -> [String] {
        let isRight =
            outcome == .stopped ? mustStop != false : outcome == .served && mustStop != true
        return isRight ? [] : ["\(phase) is \(outcome): \(Self.name(of: cell))"]
    }

    private static func name(of cell: Cell) -> String {
        let place = cell.isAtEdge ? "edge" : "cache node"
        return "\(cell.probe.credential) at the \(place), \(cell.probe.line.prefix(60))"
    }
}
