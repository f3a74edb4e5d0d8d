import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import Cryptography
import IORuntime
import MetaNode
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

// MARK: Writes

extension RareEvent {
    static let handoffWrite = RareEvent(
        "a stand-in stores the copy of an unreachable home",
        "holdfast_access_handoff_writes_total", on: { try Testbed(seed: 11) }
    ) { testbed in
        // Each partition has three of the five nodes as homes, so n5 is a home of some chunk.
        testbed.simulator.network.isolate(testbed[4])
        let large = try key("large")
        try await testbed.retry { await $0.put(large, bytes(700_000), through: testbed[0]) }
        testbed.simulator.network.heal()
        try await testbed.expect([large: bytes(700_000)])
    }

    static let lateCommit = RareEvent(
        "a commit of chunks marked for deletion is refused, and nothing is lost",
        "holdfast_access_late_commits_total",
        // A grace period shorter than the upload lifetime is invalid, but mimics wrong clocks.
        on: { try Testbed.withShortGracePeriods(seed: 71, orphanGrace: .seconds(2)) }
    ) { testbed in
        let (slow, kept) = (try key("slow"), try key("kept"))
        try await testbed.retry { await $0.put(kept, bytes(300_000), through: testbed[1]) }
        let result = testbed.put(slow, pausing: .seconds(15), through: testbed[2])
        try await testbed.wait("the response") { _ in result.value != nil }
        guard case .failure(.unavailable) = result.value else {
            Issue.record("\(String(describing: result.value))")
            return
        }
        // A retry succeeds.
        try await testbed.retry { await $0.put(slow, bytes(300_000, 2), through: testbed[2]) }
        try await testbed.expectOnlyLiveChunks(of: [slow, kept])
        try await testbed.expect([slow: bytes(300_000, 2), kept: bytes(300_000)])
    }

    static let duplicateCommand = RareEvent(
        "a put whose reply was lost with the leader is deduplicated by the next one",
        "holdfast_meta_duplicate_commands_total", on: { try Testbed(seed: 15) }
    ) { testbed in
        _ = try await testbed.putWithLostReply(for: .milliseconds(500)) { leader, edge in
            leader.crash()
            // Drop the delayed reply, which would otherwise arrive when the partition heals.
            testbed.simulator.network.resetConnections(between: leader, and: edge)
            testbed.simulator.network.heal()
        }
    }
}

// MARK: Reads

extension RareEvent {
    static let hedgedRead = RareEvent(
        "a slow read is hedged", "holdfast_access_hedged_reads_total",
        on: { try Testbed(seed: 17) }
    ) { testbed in
        let large = try key("large")
        try await testbed.retry { await $0.put(large, bytes(200_000), through: testbed[0]) }
        // Avoid the leader, whose metadata reads would also be slow.
        let leader = try await testbed.leader()
        let holder = try #require(
            testbed.others(than: leader).first { StoredSegment.path(on: $0) != nil })
        holder.disk.conditions.slowdown = 100_000
        // An edge tries its local store first, and this one takes seconds.
        let begun = testbed.simulator.now
        let found = try await testbed.retry { await $0.get(large, through: holder) }
        expectEqual(found.body, bytes(200_000))
        #expect(testbed.simulator.now - begun < .seconds(5))
        holder.disk.conditions.slowdown = 1
    }

    static let frameRefused = RareEvent(
        "a forged frame with a valid checksum fails authentication",
        "holdfast_access_frames_refused_total", on: { try Testbed(seed: 13) }
    ) { testbed in
        let large = try key("large")
        try await testbed.retry { await $0.put(large, bytes(200_000), through: testbed[0]) }
        let holder = try #require(
            testbed.others(than: testbed[0]).first { StoredSegment.path(on: $0) != nil })
        try await StoredSegment.forge(on: holder)
        let found = try await testbed.retry { await $0.get(large, through: holder) }
        expectEqual(found.body, bytes(200_000))
    }
}

// MARK: Nodes

extension RareEvent {
    static let indexRebuilt = RareEvent(
        "a store rebuilds a missing index from its segments",
        "holdfast_store_index_rebuilds_total", on: { try Testbed(seed: 16) }
    ) { testbed in
        let large = try key("large")
        try await testbed.retry { await $0.put(large, bytes(700_000), through: testbed[0]) }
        let holder = try #require(
            testbed.cluster.machines.first { StoredSegment.path(on: $0) != nil })
        holder.crash()
        holder.restart()
        let files = holder.environment.files
        let directory = SimulatedCluster.dataDirectory + "/index"
        let error: FileError?? = await testbed.cluster.run(on: holder) {
            await holder.environment.blocking(.disk) { () -> FileError? in
                do throws(FileError) {
                    try files.removeTree(directory)
                    return nil
                } catch { return error }
            }
        }
        expectEqual(error, .some(nil))
        testbed.cluster.start(holder)
        try await testbed.wait("the node joins again") { $0.cluster.running.count == 5 }
        let store = try #require(testbed.cluster.node(on: holder)?.store)
        #expect(store.counters.recordsRecovered.value > 0)
        let found = try await testbed.retry { await $0.get(large, through: holder) }
        expectEqual(found.body, bytes(700_000))
        #expect(store.counters.framesRead.value > 0)
    }

    static let snapshotInstalled = RareEvent(
        "a node that falls behind the retained log receives a snapshot",
        "holdfast_snapshots_installed_total",
        on: {
            var settings = SimulatedClusterSettings()
            settings.log.entriesKeptForSlow = 20
            settings.log.snapshots.pieceBytes = 16 << 10
            return try Testbed(seed: 18, settings)
        }
    ) { testbed in
        let leader = try await testbed.leader()
        let away = testbed.others(than: leader)[0]
        away.crash()
        var objects: [ObjectKey: [UInt8]] = [:]
        for number in 0..<60 {
            let (name, body) = (try key("small-\(number)"), bytes(2_000, UInt64(number)))
            try await testbed.retry { await $0.put(name, body, through: leader) }
            objects[name] = body
        }
        away.restart()
        testbed.cluster.start(away)
        try await testbed.wait("a snapshot is installed") {
            $0.sum(of: "holdfast_snapshots_installed_total") > 0
        }
        try await testbed.expect(objects)
    }

    static let certificateRefused = RareEvent(
        "a node that declares another identity is rejected",
        "holdfast_peer_identities_refused_total",
        on: { try Testbed(seed: 14) }
    ) { testbed in
        let machine = testbed.simulator.makeNode("liar", host: "10.0.0.9")
        let environment = machine.environment
        let configuration = try testbed.node(0).identity.configuration
        let impostor = PeerConnections(
            environment: environment, loop: environment.loops[0],
            identity: PeerCredentials(
                node: NodeID(3), cluster: configuration.cluster,
                security: PlaintextChannelSecurity(
                    identity: .node(NodeID(9), cluster: configuration.cluster))),
            responder: RefusingResponder())
        impostor.setAddresses([NodeID(1): configuration.peer])
        let wasAnswered: Bool? = await testbed.cluster.run(on: machine) {
            do throws(CallError) {
                _ = try await impostor.call(
                    NodeID(1), PeerRequest(kind: StoreCallKind.status, head: []),
                    deadline: environment.now + .seconds(2))
                return true
            } catch { return false }
        }
        expectEqual(wasAnswered, false)
    }

    static let forbiddenCall = RareEvent(
        "a store asks for a key", "holdfast_peer_calls_forbidden_total",
        on: { try Testbed(seed: 14) }
    ) { testbed in
        let thief = try Thief(testbed, as: NodeID(9), roles: .store)
        let request = PeerRequest(kind: MetaCallKind.bucketKey, head: [])
        await expectEqual(thief.send(request, to: NodeID(1)), .forbidden)
    }
}

struct RefusingResponder: PeerResponder {
    func respond(to request: PeerRequest, from caller: Caller) async -> PeerReply {
        .refused(code: 1, message: "refused")
    }
    func receive(_ message: [UInt8], kind: UInt16, from caller: Caller) {}
}
