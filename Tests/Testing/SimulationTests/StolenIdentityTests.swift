import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import MetaNode
import Node
import PeerTransport
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import TestSupport
import Testing
import Wire

/// Tests that nodes enforce `CallTable`, and that it allows each role what it needs.
@Suite(.short) struct StolenIdentityTests {
    private static let forbidden = "holdfast_peer_calls_forbidden_total"

    /// Runs a scenario on three nodes with all roles, a store (4), an edge (5) and a meta node (6).
    private func run(_ scenario: @escaping @Sendable (Testbed) async throws -> Void) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Testbed(settings).run { testbed in
            let admin = testbed.cluster.makeOperator()
            for roles in [NodeRoles.store, .edge, .meta] {
                try await testbed.cluster.addNode(roles, zone: "c", by: admin)
            }
            try await testbed.wait("every node knows every other") { testbed in
                let known = testbed.cluster.running.map { testbed.cluster.node(on: $0)?.cluster }
                return known.count { $0?.nodes.count == 6 } == 6
            }
            try await scenario(testbed)
        }
    }

    private static func proposal(_ command: [UInt8], in group: GroupID) -> PeerRequest {
        let request = ProposeRequest(group: group, encoded: [command])
        return PeerRequest(kind: MetaCallKind.propose, head: request.encoded)
    }

    private static func request(_ query: some Query, in group: GroupID) -> PeerRequest {
        let request = QueryRequest(group: group, freshness: .local, query: AnyQuery(query))
        return PeerRequest(kind: MetaCallKind.query, head: request.encoded)
    }

    @Test func `a cache node's identity makes no call at a node of any role`() throws {
        try self.run { testbed in
            let thief = try Thief(testbed, as: NodeID(9), roles: .cache)
            for machine in testbed.cluster.machines.dropFirst(2) {
                let node = testbed.cluster.nodeID(of: machine)
                for kind in CallTable.kinds {
                    let outcome = await thief.send(PeerRequest(kind: kind, head: []), to: node)
                    #expect(outcome == .forbidden || outcome == .unanswered, "\(kind) at \(node)")
                }
            }
        }
    }

    @Test func `a store's identity gets no key, and reads and writes no user's data`() throws {
        try self.run { testbed in
            let thief = try Thief(testbed, as: NodeID(4), roles: .store)
            let (meta, voter, bucket) = (NodeID(1), NodeID(2), testbed.client.bucket)
            let group = try #require(try testbed.node(0).cluster.group(owning: bucket.slot))
            let store = Caller(NodeID(4), roles: .store)
            let kinds = CallTable.kinds.filter { !CallTable.allows(kind: $0, from: store) }
            let commands = CommandTable.commands.filter {
                $0.rules.proposer != nil && $0 != ReportBadCopy.self
            }
            let starts: [[UInt8]] = commands.map { [1, 0] + CommandTag.encoded($0.rules.tag) }
            let attempts =
                (kinds + [0x01ff]).map { PeerRequest(kind: $0, head: []) }
                + starts.map { Self.proposal($0, in: group) }
                + [
                    Self.request(BucketQuery(bucket), in: group),
                    Self.request(UsersQuery(), in: group),
                ]
            func outcomes(_ request: PeerRequest) async -> [Thief.Outcome?] {
                let direct = await thief.send(request, to: meta)
                let forward = ForwardedCall(request, node: meta).wrapped(as: MetaCallKind.forward)
                let forwarded = await thief.send(forward, to: voter)
                return [direct, forwarded]
            }
            for request in attempts {
                await expectEqual(outcomes(request), [.forbidden, .forbidden], "\(request)")
            }
            let allowed = Self.request(ChunkStatesQuery([]), in: group)
            await expectEqual(outcomes(allowed), [.admitted, .admitted])

            let before = testbed.sum(of: Self.forbidden)
            for kind in kinds { await thief.post(kind: kind, to: meta) }
            try await testbed.wait("every message is dropped") {
                Int($0.sum(of: Self.forbidden) - before) == kinds.count
            }
        }
    }

    @Test func `every kind that a node serves has a row`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        try Testbed(settings).run { testbed in
            let node = try testbed.node(0)
            let meta = try #require(node.meta)
            let store = StoreNode(store: try #require(node.store))
            let served = await testbed.cluster.run(on: testbed[0]) {
                var served = (0...UInt16.max).filter { EdgeMessageKind(rawValue: $0) != nil }
                served += [MetaCallKind.raftMessages, MetaCallKind.raftHeartbeats]
                served += [
                    NodeCallKind.report, NodeCallKind.names, MetaCallKind.forwardedApplication,
                    NodeCallKind.denials, NodeCallKind.origin, NodeCallKind.secret,
                    NodeCallKind.exposeSecret,
                ]
                for kind in UInt16(0x0100)...0x02ff {
                    let request = PeerRequest(kind: kind, head: [])
                    let reply =
                        kind < 0x0200
                        ? await meta.answer(request, from: Caller(NodeID(1), roles: .all))
                        : await store.answer(request, from: NodeID(1))
                    switch reply {
                    case .refused(MetaCallRefusal.unknownKind, _),
                        .refused(StoreNode.Refusal.unknownKind, _):
                        break
                    case .refused, .response: served.append(kind)
                    }
                }
                return served.sorted()
            }
            expectEqual(served, CallTable.kinds)
        }
    }

    @Test(.ci) func `nodes with one role each take over from a node that has all`() throws {
        try self.run { testbed in
            let (store, edge) = (testbed[3], testbed[4])
            let name = try key("a")
            let body = bytes(600_000)
            try await testbed.retry { await $0.put(name, body, through: edge) }
            let admin = testbed.cluster.makeOperator()
            try await testbed.cluster.drain(testbed[0], by: admin)
            try await testbed.cluster.awaitVotes(of: testbed[5], by: admin)
            try await expectEqual(testbed.retry { await $0.get(name, through: edge) }.body, body)

            let chunks = try #require(try testbed.node(3).store)
            func count() async -> UInt64? {
                await testbed.cluster.run(on: store) { await chunks.status().chunks }
            }
            await expectEqual(count(), 3)
            try await testbed.retry { await $0.delete(name, through: edge) }
            while await count() != 0 { try await testbed.simulator.loop.sleep(for: .seconds(1)) }
            expectEqual(testbed.sum(of: Self.forbidden), 0)
        }
    }

    @Test func `voters that were added later survive a power cut`() throws {
        try self.run { testbed in
            let admin = testbed.cluster.makeOperator()
            try await testbed.cluster.drain(testbed[0], by: admin)
            try await testbed.cluster.awaitVotes(of: testbed[5], by: admin)
            for machine in testbed.cluster.machines { machine.crash() }
            // Node 2's `node.conf` doesn't list node 6, without which there is no quorum.
            let restarted = [1, 3, 4, 5].map { testbed[$0] }
            for machine in restarted { testbed.cluster.restart(machine) }
            #expect(await testbed.cluster.awaitJoin(restarted, within: .seconds(8)))
        }
    }
}
