import Catalog
import ClusterClient
import Consensus
import MetaNode
import Placement
import Primitives
import SimulatedRuntime
import TestSupport
import Testing
import Wire

/// Membership changes under load.
@Suite(.ci) struct MembershipScenarioTests {
    @Test(arguments: Tier.sample(1...4 as ClosedRange<UInt64>))
    func `a new node catches up and votes, and a drained one stops voting`(
        seed: UInt64
    ) throws {
        let world = try MetaWorld(seed: seed, nodes: 4, voters: 3)
        try world.run {
            let second = world.machines[1]
            expectEqual(world.process(world.machines[3])?.meta.states.groups, [])
            // Nodes 1 to 3 vote; node 4 is known, active, and takes node 1's place.
            try await world.set(.draining, of: NodeID(1), asking: second)
            let desired = [NodeID(2), NodeID(3), NodeID(4)]
            try await world.waitForVoters(desired)
            try await world.set(.removed, of: NodeID(1), asking: second)
            try await world.waitForVoters(desired)
        }
    }

    @Test(arguments: Tier.sample(1...4 as ClosedRange<UInt64>))
    func `a membership change survives leader crashes`(seed: UInt64) throws {
        let world = try MetaWorld(seed: seed, nodes: 5, voters: 3)
        try world.run {
            try await world.set(.draining, of: NodeID(1), asking: world.machines[1])
            var generator = SeededGenerator(seed: seed)
            for _ in 0..<6 {
                let machine = world.machines[Int(generator.next() % 5)]
                try await world.simulator.loop.sleep(
                    for: .milliseconds(200 + Int64(generator.next() % 1500)))
                machine.crash()
                try await world.simulator.loop.sleep(
                    for: .milliseconds(Int64(generator.next() % 800)))
                world.restart(machine)
            }
            // All five nodes may become voters before the first one is drained.
            let three = [NodeID(2), NodeID(3), NodeID(4)]
            try await world.waitForVoters(three, three + [NodeID(5)])
        }
    }
}

/// Replicas that their groups have removed.
struct FormerReplicaTests {
    @Test(.ci) func `a replica is deleted once a majority of the new voters confirms its removal`()
        throws
    {
        let world = try MetaWorld(seed: 5, nodes: 4, voters: 3)
        try world.run {
            let former = world.machines[0]
            try await world.set(.draining, of: NodeID(1), asking: world.machines[1])
            try await world.waitForVoters([NodeID(2), NodeID(3), NodeID(4)])
            // All voters know of the change, but only one can answer.
            try await world.simulator.loop.sleep(for: .seconds(10))
            let silent = [world.machines[2], world.machines[3]]
            for machine in silent { machine.crash() }
            try await world.simulator.loop.sleep(for: .seconds(150))
            expectEqual(world.process(former)?.meta.states.groups, MetaWorld.groups)
            for machine in silent { world.restart(machine) }
            try await world.wait("the replicas go", for: .seconds(150)) {
                world.process(former)?.meta.states.groups == []
            }
        }
    }

    @Test(.ci) func `a voter that was removed while it was down finds out and leaves`()
        throws
    {
        let world = try MetaWorld(seed: 6, nodes: 4, voters: 3)
        try world.run {
            let former = world.machines[0]
            former.crash()
            try await world.set(.draining, of: NodeID(1), asking: world.machines[1])
            try await world.waitForVoters([NodeID(2), NodeID(3), NodeID(4)])
            world.restart(former)
            try await world.wait("its replicas open") {
                world.process(former)?.meta.states.groups == MetaWorld.groups
            }
            try await world.wait("its replicas go", for: .seconds(150)) {
                world.process(former)?.meta.states.groups == []
            }
        }
    }
}

extension FormerReplicaTests {
    @Test func `the answer to a request to leave round-trips`() throws {
        let members = Configuration(voters: [NodeID(2)])
        let answer = MayLeaveResponse(members: members)
        try expectEqual(MayLeaveResponse(decoding: answer.encoded), answer)
    }

    @Test func `only a majority of one configuration allows a replica to leave`() {
        func allowRemoval(_ answers: [UInt32: [UInt32]]) -> Bool {
            MayLeaveResponse.allowRemoval(
                Dictionary(
                    uniqueKeysWithValues: answers.map { voter, voters in
                        (NodeID(voter), Configuration(voters: voters.map { NodeID($0) }))
                    }))
        }
        #expect(!allowRemoval([:]))
        #expect(!allowRemoval([2: [2, 3, 4]]))
        #expect(allowRemoval([2: [2, 3, 4], 4: [2, 3, 4]]))
        // Each voter knows of a change that the other missed, so this node may have rejoined.
        #expect(!allowRemoval([2: [2, 3, 4], 4: [3, 4, 5]]))
        #expect(!allowRemoval([2: [2, 3, 4], 5: [2, 3, 4], 6: [2, 3, 4]]))
        #expect(allowRemoval([2: [2, 3, 4], 4: [3, 4, 5], 5: [3, 4, 5]]))
    }

    @Test(.ci) func `an isolated node still wakes up when its clock changes rate`() throws {
        let world = try MetaWorld(seed: 7, nodes: 4, voters: 3)
        try world.run {
            let former = world.machines[0]
            try await world.set(.draining, of: NodeID(1), asking: world.machines[1])
            try await world.waitForVoters([NodeID(2), NodeID(3), NodeID(4)])
            for rate in [500, -500, 500, -500, 500, 0] as [Int64] {
                try await world.simulator.loop.sleep(for: .milliseconds(3_050))
                former.setClockDrift(partsPerMillion: rate)
            }
            // Its own clock decides when it asks to leave.
            try await world.wait("the replicas go", for: .seconds(150)) {
                world.process(former)?.meta.states.groups == []
            }
        }
    }
}

/// Authorization of membership changes.
struct MembershipRightsTests {
    @Test func `a node's certificate cannot remove nodes`() throws {
        let world = try MetaWorld(seed: 3)
        try world.run {
            let record = try #require(world.bootstrap.nodes.last).with(.removed)
            let result = try await world.ask(world.machines[0]) { process -> CommandResult? in
                do throws(ClusterError) {
                    return try await process.client.propose(
                        AnyCommand(RegisterNode(record)), in: .system,
                        deadline: process.environment.now + .seconds(5))
                } catch { return nil }
            }
            expectEqual(result, .some(nil))
            let records = try await world.ask(world.machines[0]) { process -> [NodeRecord]? in
                do throws(ClusterError) {
                    let answer = try await process.client.query(
                        AnyQuery(NodesQuery()), in: .system, freshness: .linearizable,
                        deadline: process.environment.now + .seconds(5))
                    guard let nodes = answer.found(by: NodesQuery.self) else { return nil }
                    return nodes
                } catch { return nil }
            }
            expectEqual(records??.allSatisfy { !$0.isRemoved }, true)
        }
    }
}

extension MetaWorld {
    fileprivate struct Unknown: Error { let node: NodeID }

    /// Sets a node's state in group 0.
    fileprivate func set(
        _ state: NodeState, of node: NodeID, asking machine: SimulatedNode
    ) async throws {
        guard let record = self.bootstrap.nodes.first(where: { $0.id == node }) else {
            throw Unknown(node: node)
        }
        let result = try await self.administer(
            AnyCommand(RegisterNode(record.with(state))), from: machine)
        expectEqual(result, CommandResult(RegisterNode.Outcome.nodeRegistered))
    }

    /// Waits until every group's leader reports exactly one of the given sets of voters.
    fileprivate func waitForVoters(_ voters: [NodeID]...) async throws {
        let wishes = voters.map { Configuration(voters: $0) }
        let end = self.simulator.now + .seconds(120)
        var said: [GroupID: Configuration] = [:]
        while Self.groups.contains(where: { group in !wishes.contains { $0 == said[group] } }) {
            guard self.simulator.now < end else {
                throw Tired(what: "voters \(wishes), and they are \(said)")
            }
            for machine in self.machines {
                let statuses = try await self.ask(machine) { await $0.meta.groupStatuses() } ?? []
                for (group, status) in statuses where status.role == .leader {
                    said[group] = status.members
                }
            }
            try await self.simulator.loop.sleep(for: .milliseconds(100))
        }
    }
}
