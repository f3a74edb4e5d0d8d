import Catalog
import ClusterClient
import FileClient
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import PeerTransport
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing
import Wire

/// Tests what clients see at an edge while links between nodes are cut. Packets are dropped
/// silently, so only timeouts reveal a cut.
struct PartitionScenarioTests {
    /// The longest wait that counts as immediate.
    private static let atOnce = Duration.milliseconds(200)

    // MARK: An edge that is cut off

    enum Isolation: CaseIterable {
        case alone, minority, cannotSend, cannotReceive
    }

    @Test(.ci, arguments: Isolation.allCases)
    func `an edge that is cut off refuses within 5 s, then at once, and recovers`(
        _ isolation: Isolation
    ) throws {
        try APIClient.run(nodeCount: 5) { ada, _ in
            let testbed = ada.testbed
            let (edge, network) = (try await testbed.leader(of: ada), testbed.simulator.network)
            let (client, others) = (ada.at(testbed.index(of: edge)), testbed.others(than: edge))
            try await client.put("ada/a", "first")
            switch isolation {
            case .alone: network.partition([edge], from: others)
            case .minority: network.partition([edge, others[0]], from: Array(others[1...]))
            case .cannotSend: network.partition([edge], from: others, .oneWay)
            case .cannotReceive: network.partition(others, from: [edge], .oneWay)
            }
            try await testbed.expect(within: .seconds(5)) {
                try await client.expect(503, "GET /v1/content/ada/a")
            }
            #expect(await testbed.health("/readyz", of: edge).hasPrefix("503 cut off"))
            await expectEqual(testbed.health("/healthz", of: edge), "200 ok\n")
            try await ada.wait(.seconds(1))
            try await testbed.expect(within: Self.atOnce) {
                try await client.expect(503, "PUT /v1/content/ada/a", text: "second")
            }
            await expectEqual(testbed.health("/readyz", of: others[3]), "200 ok\n")

            network.heal()
            try await testbed.expect(within: .seconds(3)) {
                try await ada.eventually { await testbed.health("/readyz", of: edge) == "200 ok\n" }
            }
            try await expectEqual(client.get("/v1/content/ada/a").text, "first")
        }
    }

    @Test func `an idle edge notices that it is cut off, and all its APIs refuse at once`() throws {
        try APIClient.run(nodeCount: 5) { ada, _ in
            let (testbed, edge) = (ada.testbed, ada.testbed[4])
            let link = try await testbed.link(to: "a", through: testbed[0])
            testbed.simulator.network.partition([edge], from: testbed.others(than: edge))
            try await ada.wait(.seconds(5))
            let password = Base64.encode(Array("ada:\(APIClient.password)".utf8))
            let basic: APIClient.HeaderList = [("Authorization", "Basic \(password)")]
            let json: APIClient.HeaderList = [
                ("Authorization", ""), ("Content-Type", "application/json"),
            ]
            let account = #"{"username": "ada", "password": "\#(APIClient.password)"}"#
            let requests: [(String, String, APIClient.HeaderList, String)] = [
                ("GET", "/v1/content/ada/a", [], ""),
                ("PUT", "/v1/content/ada/a", [], String(repeating: "a", count: 10_000)),
                ("POST", "/v1/sessions", json, account),
                ("PROPFIND", "/dav/ada/", basic, ""),
                ("GET", "/ocs/v2.php/cloud/user", basic, ""),
                ("GET", link.target, [("Authorization", "")], ""),
            ]
            for (method, target, headers, body) in requests {
                try await testbed.expect(within: Self.atOnce) {
                    let response = try await ada.send(
                        method, target, headers, body: Array(body.utf8), edge: 4)
                    expectEqual(response.status, .unavailable, "\(method) \(target)")
                    #expect(response.headers.contains("retry-after"), "\(method) \(target)")
                }
            }
            try await testbed.expect(within: Self.atOnce) {
                let reply = await testbed.client.s3Get(try key("a"), through: edge)
                guard case .failure(.unavailable) = reply else {
                    throw Testbed.Timeout(reason: "S3 responded with \(reply as Any)")
                }
            }
        }
    }

    @Test func `cached URLs are served without delay during their staleness bound`() throws {
        try Testbed(seed: 3).run { testbed in
            let (edge, loop) = (testbed[4], testbed.simulator.loop)
            let key = try key("a")
            try await testbed.retry { await $0.put(key, bytes(20_000), through: testbed[0]) }
            let link = try await testbed.link(to: "a", through: testbed[0])
            func expect(_ status: Status, until end: Instant) async throws {
                while testbed.simulator.now < end {
                    try await testbed.expect(within: Self.atOnce) {
                        let found = try await testbed.status(of: link.target, at: edge)
                        expectEqual(found, status)
                    }
                    try await loop.sleep(for: .milliseconds(50))
                }
            }
            try await testbed.waitForStatus(.ok, to: link.target, at: edge)
            try await expect(.ok, until: testbed.simulator.now + .seconds(2))
            testbed.simulator.network.partition([edge], from: testbed.others(than: edge))
            let cut = testbed.simulator.now
            // The 5 s count from the last refresh, which may have been a second before the cut.
            try await expect(.ok, until: cut + .milliseconds(3_800))
            try await loop.sleep(for: cut + .seconds(5) - testbed.simulator.now)
            try await expect(.unavailable, until: cut + .seconds(7))
        }
    }

    // MARK: Broken links

    enum Cut: CaseIterable {
        case link, linkToLeader, linkFromLeader, bridge, ring

        /// Applies the cut. The first machine loses its link to the third.
        func apply(to nodes: [SimulatedNode], _ network: SimulatedNetwork) {
            switch self {
            case .link: network.partition([nodes[0]], from: [nodes[2]])
            case .linkToLeader: network.partition([nodes[0]], from: [nodes[2]], .oneWay)
            case .linkFromLeader: network.partition([nodes[2]], from: [nodes[0]], .oneWay)
            case .bridge: network.partition(Array(nodes[0...1]), from: Array(nodes[2...3]))
            case .ring:
                for index in 0..<5 {
                    network.partition([nodes[index]], from: [nodes[(index + 2) % 5]])
                }
            }
        }
    }

    @Test(.full, arguments: [Cut.link, .ring])
    func `every edge serves within 3 s through another voter, and directly after the heal`(
        _ cut: Cut
    ) throws {
        try Self.serve(during: cut, seed: 1, for: .seconds(5))
    }

    @Test(.long, arguments: Cut.allCases, 1...3 as ClosedRange<UInt64>)
    func `every edge keeps serving through a long cut`(_ cut: Cut, seed: UInt64) throws {
        try Self.serve(during: cut, seed: seed, for: .seconds(12))
    }

    private static func serve(during cut: Cut, seed: UInt64, for span: Duration) throws {
        try APIClient.run(seed: seed, nodeCount: 5) { ada, _ in
            let testbed = ada.testbed
            let leader = try await testbed.leader(of: ada)
            var nodes = testbed.others(than: leader)
            nodes.insert(leader, at: 2)
            try await Self.load(ada, for: .milliseconds(100))
            cut.apply(to: nodes, testbed.simulator.network)
            try await Self.load(ada, for: span)
            for machine in nodes {
                await expectEqual(testbed.health("/readyz", of: machine), "200 ok\n")
            }

            testbed.simulator.network.heal()
            try await ada.wait(.seconds(4))
            let forwarded = testbed.sum(of: "holdfast_cluster_forwarded_calls_total")
            #expect(forwarded > 0)
            try await Self.load(ada, for: .milliseconds(100))
            expectEqual(testbed.sum(of: "holdfast_cluster_forwarded_calls_total"), forwarded)
        }
    }

    /// At all edges concurrently, writes a file that has a chunk, and reads it at the next edge and
    /// then an object that is cached. Each request must succeed within 3 s.
    private static func load(_ ada: APIClient, for span: Duration) async throws {
        let (testbed, end) = (ada.testbed, ada.testbed.simulator.now + span)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for client in ada.atEveryEdge {
                group.addTask {
                    let (path, next) = ("ada/\(client.edge)", client.at((client.edge + 1) % 5))
                    let object = try key(path)
                    repeat {
                        let text = Hex.encode(bytes(5_000)) + "\(testbed.simulator.now)"
                        try await testbed.expect(within: .seconds(3)) {
                            try await client.put(path, text)
                        }
                        try await testbed.expect(within: .seconds(3)) {
                            let found = try await next.get("/v1/content/\(path)").text
                            expectEqual(found, text)
                        }
                        try await testbed.expect(within: .seconds(3)) {
                            let reply = await testbed.client.s3Get(
                                object, through: testbed[client.edge])
                            expectEqual(reply, .success(nil))
                        }
                        try await ada.wait(.milliseconds(700))
                    } while testbed.simulator.now < end
                }
            }
            try await group.waitForAll()
        }
    }

    @Test func `an edge whose replica is cut off from its leader still reports changes`() throws {
        try APIClient.run(nodeCount: 5) { ada, _ in
            let testbed = ada.testbed
            let leader = try await testbed.leader(of: ada)
            let edge = testbed.others(than: leader)[0]
            let watcher = ada.at(testbed.index(of: edge))
            let latest = try await watcher.call("GET", "/v1/changes")
            let cursor = try #require(latest["cursor"]?.text)
            async let changes = watcher.get("/v1/changes?wait=30&since=\(cursor)")
            try await ada.wait(.seconds(1))
            testbed.simulator.network.partition([edge], from: [leader])
            let cut = testbed.simulator.now
            try await ada.at(testbed.index(of: leader)).put("ada/added", "text")
            #expect(try await changes.text.contains("added"))
            #expect(testbed.simulator.now - cut < .seconds(4))
        }
    }

    @Test func `forwarding takes one hop, and raises nobody's rights`() throws {
        try Testbed().run { testbed in
            let leader = try #require(await testbed.cluster.leader(of: .system))
            let others = testbed.others(than: leader)
            let (target, voter) = (
                testbed.cluster.nodeID(of: leader), testbed.cluster.nodeID(of: others[1])
            )
            let peers = try #require(testbed.cluster.node(on: others[0])).cluster.peers
            let outsider = testbed.cluster.makeOperator().cluster.peers
            func isForbidden(
                _ request: PeerRequest, at node: NodeID, from outsider: (any Peers)? = nil
            ) async -> Bool? {
                let machine = outsider == nil ? others[0] : testbed.cluster.clientMachine
                let environment = machine.environment
                return await testbed.cluster.run(on: machine) {
                    do throws(CallError) {
                        _ = try await (outsider ?? peers).call(
                            node, request, deadline: environment.now + .seconds(1))
                        return false
                    } catch {
                        guard case .refused(MetaCallRefusal.forbidden, _) = error else {
                            Issue.record(error)
                            return false
                        }
                        return true
                    }
                }
            }
            func proposal(_ command: some Command) -> PeerRequest {
                let request = ProposeRequest(
                    group: .system, encoded: [CatalogCommand(command).encoded])
                return PeerRequest(kind: MetaCallKind.propose, head: request.encoded)
            }
            func wrap(_ request: PeerRequest, _ kind: UInt16, _ node: NodeID) -> PeerRequest {
                ForwardedCall(request, node: node).wrapped(as: kind)
            }
            let (forward, forwarded) = (MetaCallKind.forward, MetaCallKind.forwarded)
            let anyones = proposal(OpenCommandStream(CommandStreamID(1)))
            let voters = proposal(SetEdgePorts(EdgePorts(http: 1, https: nil), of: voter))

            await expectEqual(isForbidden(wrap(anyones, forward, target), at: voter), false)
            // A caller doesn't gain the forwarder's rights.
            await expectEqual(isForbidden(wrap(voters, forward, target), at: voter), true)
            // A forwarder doesn't gain the rights of the caller that it names.
            await expectEqual(isForbidden(wrap(voters, forwarded, voter), at: target), true)
            let twoHops = wrap(wrap(anyones, forward, voter), forward, target)
            await expectEqual(isForbidden(twoHops, at: voter), true)
            let impersonating = wrap(anyones, forwarded, voter)
            await expectEqual(isForbidden(impersonating, at: target, from: outsider), true)
        }
    }

    @Test func `three nodes store chunks while one is silent`() throws {
        try APIClient.run(nodeCount: 3) { ada, _ in
            ada.testbed[2].powerCut()
            try await ada.wait(.seconds(15))
            let text = String(repeating: "x", count: 100_000)
            try await ada.put("ada/a", text)
        }
    }

    // MARK: Health checks

    @Test func `slow disks don't make an edge refuse`() throws {
        try APIClient.run(nodeCount: 3) { ada, _ in
            let testbed = ada.testbed
            // Until the commands of a new cluster's duties are done.
            try await ada.wait(.seconds(10))
            for machine in testbed.cluster.machines {
                machine.disk.conditions.syncTime = .milliseconds(600)...(.milliseconds(900))
            }
            let end = testbed.simulator.now + .seconds(8)
            while testbed.simulator.now < end {
                try await ada.put("ada/a", "text")
                await expectEqual(testbed.health("/readyz", of: testbed[0]), "200 ok\n")
            }
            expectEqual(testbed.sum(of: "holdfast_cluster_cut_off_calls_total"), 0)
        }
    }

    @Test func `a node that cannot apply its log is not ready within 5 s`() throws {
        try APIClient.run(nodeCount: 3) { ada, _ in
            let testbed = ada.testbed
            let leader = try await testbed.leader(of: ada)
            let stuck = testbed.others(than: leader)[0]
            stuck.disk.conditions.queueingDelay = .seconds(6)...(.seconds(6))
            try await ada.at(testbed.index(of: leader)).put("ada/a", "text")
            try await ada.eventually { await testbed.health("/readyz", of: stuck).hasPrefix("503") }
            #expect(await testbed.health("/readyz", of: stuck).hasPrefix("503 stalled"))
        }
    }

    /// The delays place the removal at different points between the periodic refreshes.
    @Test(arguments: [1, 3, 5])
    func `a removed edge is not ready within 5 s`(delaySeconds: Int) throws {
        try APIClient.run(nodeCount: 3) { ada, _ in
            let (testbed, admin) = (ada.testbed, ada.testbed.cluster.makeOperator())
            let edge = try await testbed.cluster.addNode(.edge, zone: "a", by: admin)
            try await ada.eventually { await testbed.health("/readyz", of: edge) == "200 ok\n" }
            try await ada.wait(.seconds(delaySeconds))
            try await testbed.cluster.remove(
                testbed.cluster.nodeID(of: edge), isLost: false, by: admin)
            try await testbed.expect(within: .seconds(5)) {
                try await ada.eventually {
                    await testbed.health("/readyz", of: edge).hasPrefix("503")
                }
            }
        }
    }

    @Test func `a node without a quorum is alive, but not ready while it starts`() throws {
        try APIClient.run(nodeCount: 3) { ada, _ in
            let testbed = ada.testbed
            testbed.simulator.network.partition([testbed[2]], from: [testbed[0], testbed[1]])
            testbed[2].crash()
            testbed.cluster.restart(testbed[2])
            try await testbed.wait("it listens") { $0.cluster.node(on: $0[2]) != nil }
            await expectEqual(testbed.health("/healthz", of: testbed[2]), "200 ok\n")
            await expectEqual(testbed.health("/readyz", of: testbed[2]), "503 starting\n")
            let edge = try testbed.node(2).identity.configuration.edge
            let live = await testbed.cluster.fetch("/minio/health/live", from: edge)
            let ready = await testbed.cluster.fetch("/minio/health/cluster", from: edge)
            expectEqual([live?.status.rawValue, ready?.status.rawValue], [200, 503])
        }
    }

    @Test func `health checks work for any host name, and leave requests for buckets alone`() throws
    {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let nobody = ada.anonymous
            let checks = [
                try await nobody.request("GET /readyz", headers: ["Host": "lb.example.com"]),
                try await nobody.request("HEAD /healthz"),
            ]
            expectEqual(checks.map(\.status), [.ok, .ok])
            let forBuckets = [
                try await nobody.request("GET /readyz", headers: ["Host": "photos.localhost"]),
                try await nobody.request("GET /readyz?list-type=2"),
                try await nobody.request("GET /readyz", headers: ["Authorization": "AWS a:b"]),
                try await nobody.request("PUT /readyz"),
            ]
            for response in forBuckets { #expect(response.text.contains("<Error>")) }
        }
    }
}

extension Testbed {
    fileprivate func index(of machine: SimulatedNode) -> Int {
        self.cluster.machines.firstIndex { $0 === machine } ?? 0
    }

    /// Returns the machine that leads the group of a user's drive.
    fileprivate func leader(of user: APIClient) async throws -> SimulatedNode {
        let slot = try #require(UserName(user.name)).slot
        let group = try #require(try self.node(0).cluster.group(owning: slot))
        return try #require(await self.cluster.leader(of: group))
    }

    /// Returns the status and the body of a health check, which the edge's listener and the admin
    /// port must agree on.
    fileprivate func health(_ path: String, of machine: SimulatedNode) async -> String {
        guard let configuration = self.cluster.node(on: machine)?.identity.configuration else {
            return "not running"
        }
        var answers: [String] = []
        for address in [configuration.edge, configuration.admin] {
            guard let response = await self.cluster.fetch(path, from: address) else { break }
            answers.append(
                "\(response.status.rawValue) " + String(decoding: response.body, as: UTF8.self))
        }
        return answers.count == 2 && answers[0] == answers[1] ? answers[0] : "\(answers)"
    }

    fileprivate func expect(
        within limit: Duration, sourceLocation: SourceLocation = #_sourceLocation,
        _ work: () async throws -> Void
    ) async throws {
        let began = self.simulator.now
        try await work()
        #expect(self.simulator.now - began <= limit, sourceLocation: sourceLocation)
    }
}
