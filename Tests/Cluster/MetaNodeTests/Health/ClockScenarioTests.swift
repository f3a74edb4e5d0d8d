import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// Log time and leadership in a five-node cluster with skewed clocks.
struct ClockScenarioTests {
    private static func leader(_ group: GroupID, in world: MetaWorld) async throws
        -> SimulatedNode?
    {
        for machine in world.machines {
            let statuses = try await world.ask(machine) { await $0.meta.groupStatuses() } ?? []
            if statuses.contains(where: { $0.group == group && $0.status.role == .leader }) {
                return machine
            }
        }
        return nil
    }

    /// The latest time of a group's log on any replica.
    private static func logTime(_ group: GroupID, in world: MetaWorld) async throws -> Timestamp {
        var times: [Timestamp] = []
        for machine in world.machines {
            let time = try await world.ask(machine) { process -> Timestamp? in
                guard let state = process.meta.states[group] else { return nil }
                return await process.environment.blocking(.metadata) {
                    do { return try CatalogView(state.store).applied()?.time } catch { return nil }
                }
            }
            if let time = time ?? nil { times.append(time) }
        }
        return try #require(times.max())
    }

    /// Returns the nth bucket name whose slot the group owns.
    private static func name(_ number: Int) throws -> BucketName {
        let names = (0...).lazy.compactMap { BucketName("bucket-\($0)") }
            .filter { $0.slot.rawValue < 8192 }
        return try #require(names.dropFirst(number).first { _ in true })
    }

    /// Writes through a node and checks the entry's timestamp.
    private static func write(
        _ number: Int, in world: MetaWorld, through machine: SimulatedNode, right: SimulatedNode
    ) async throws {
        let name = try Self.name(number)
        let create = CreateBucket(
            name: name, owner: try #require(OwnerID("root")), wrappedKey: [1])
        let result = try await world.ask(machine) { process -> CommandResult? in
            do throws(ClusterError) {
                return try await process.client.submit(
                    AnyCommand(create), deadline: process.environment.now + .seconds(15))
            } catch {
                Issue.record(error)
                return nil
            }
        }
        expectEqual(
            result, CommandResult(CreateBucket.Outcome.bucketCreated), "through \(machine.name)")
        let time = try await Self.logTime(GroupID(1), in: world)
        let now = right.environment.wallClock
        #expect(time <= now + .milliseconds(520), "the log is \(time - now) ahead")
        #expect(time >= now + .milliseconds(-2_000), "the log is \(time - now) behind")
    }

    @Test(.ci, arguments: Tier.sample(1...3 as ClosedRange<UInt64>))
    func `a leader whose clock jumps hands over, and the log keeps the others' time`(
        seed: UInt64
    ) throws {
        let world = try MetaWorld(seed: seed, nodes: 5)
        try world.run {
            var leader: SimulatedNode?
            try await world.waitAsync("a leader") {
                leader = try await Self.leader(GroupID(1), in: world)
                return leader != nil
            }
            let jumping = try #require(leader)
            let others = world.machines.filter { $0 !== jumping }
            let right = others[3]
            try await Self.write(1, in: world, through: right, right: right)
            others[0].jumpWallClock(by: .seconds(3_600))
            others[1].jumpWallClock(by: .seconds(-3_600))
            jumping.jumpWallClock(by: .seconds(1_800))
            for number in 2..<20 {
                let machine = world.machines[number % 5]
                try await Self.write(number, in: world, through: machine, right: right)
                try await world.simulator.loop.sleep(for: .milliseconds(200))
            }
            let handovers = world.process(jumping)?.meta.counters.clockHandovers.value
            #expect(try #require(handovers) > 0)
            for group in MetaWorld.groups {
                let now = try await Self.leader(group, in: world)
                #expect(now === others[2] || now === others[3], "group \(group)")
            }
            for machine in world.machines {
                let client = try #require(world.process(machine)?.client)
                expectEqual(client.counters.outcomesUnknown.value, 0)
                let verdict = client.clock.verdict
                let isRight = machine === others[2] || machine === right
                expectEqual(verdict.mustNotLead, !isRight)
                expectEqual(verdict.exceedsEdgeLimit, !isRight)
            }
        }
    }

    @Test(.ci) func `if only skewed nodes can lead, the leader still uses the median time`()
        throws
    {
        let world = try MetaWorld(seed: 5, nodes: 3)
        try world.run {
            let right = world.machines[2]
            try await Self.write(1, in: world, through: right, right: right)
            // Long enough for all nodes to exchange heartbeats.
            try await world.simulator.loop.sleep(for: .seconds(1))
            world.machines[0].jumpWallClock(by: .seconds(3_600))
            world.machines[1].jumpWallClock(by: .seconds(-3_600))
            try await world.simulator.loop.sleep(for: .seconds(3))
            right.crash()
            try await Self.write(2, in: world, through: world.machines[0], right: right)
            world.restart(right)
            try await world.allJoin()
            try await world.waitAsync("the right clock leads again") {
                try await Self.leader(GroupID(1), in: world) === right
            }
        }
    }

    @Test func `log time follows when all clocks are set back`() throws {
        let world = try MetaWorld()
        try world.run {
            let first = world.machines[0]
            try await Self.write(1, in: world, through: first, right: first)
            for machine in world.machines { machine.jumpWallClock(by: .seconds(-3_600)) }
            try await world.simulator.loop.sleep(for: .seconds(20))
            try await Self.write(2, in: world, through: first, right: first)
        }
    }
}
