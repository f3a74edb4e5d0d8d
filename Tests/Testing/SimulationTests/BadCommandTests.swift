import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Plants bugs in `CopyObject`, which strike after the command has written its rows.
@Suite(.short) struct BadCommandTests {
    private static func run(
        with bug: CommandBug, seed: UInt64 = 7,
        _ scenario: @escaping @Sendable (Testbed) async throws -> Void
    ) throws {
        let hooks = SimulatedHooks(seed: 1, bug: nil)
        hooks.commandBug = bug
        let testbed = try Testbed(seed: seed)
        testbed.simulator.allowsTermination = true
        hooks.whileInstalled { testbed.run(scenario) }
    }

    /// Copies an object, checks that this fails and leaves nothing, and returns the error.
    private static func failedCopy(
        _ testbed: Testbed, through edge: SimulatedNode
    ) async throws -> AccessError? {
        let (source, target) = (try key("source"), try key("target"))
        try await testbed.retry { await $0.put(source, bytes(100), through: edge) }
        let reply = await testbed.client.copy(source, to: target, through: edge)
        let survivor = try #require(testbed.cluster.running.first)
        try await testbed.retry { await $0.put(source, bytes(200), through: survivor) }
        try await expectEqual(testbed.retry { await $0.list(through: survivor) }, [source])
        guard let reply else { return nil }
        return #expect(throws: AccessError.self) { try reply.get() }
    }

    @Test(arguments: CommandBug.allCases.filter { $0 != .crash && $0 != .dutyCrash })
    func `a bad command gets an error, writes nothing and stops no node`(bug: CommandBug) throws {
        try Self.run(with: bug) { testbed in
            let error = try await Self.failedCopy(testbed, through: testbed[0])
            #expect(error != nil)
            let isTooLarge = if case .exceedsLimit? = error { true } else { false }
            expectEqual(isTooLarge, bug == .endlessLoop || bug == .hugeEntry)
            #expect(testbed.cluster.machines.allSatisfy { $0.terminations.isEmpty })
        }
    }

    @Test(arguments: [false, true], 1...UInt64(4))
    func `a command that crashes its leader stops two nodes at most, and both restart`(
        silently: Bool, seed: UInt64
    ) throws {
        try Self.run(with: .crash, seed: seed) { testbed in
            testbed.simulator.exitsSilently = silently
            let edge = try #require(testbed.others(than: try await testbed.leader()).last)
            _ = try await Self.failedCopy(testbed, through: edge)
            let crashed = testbed.cluster.machines.filter { !$0.terminations.isEmpty }
            expectEqual(crashed.count, 2)
            for machine in crashed { testbed.cluster.restart(machine) }
            try await testbed.wait("all nodes join") { $0.cluster.running.count == 5 }
            try await testbed.expect([try key("source"): bytes(200)])
            expectEqual(testbed.cluster.machines.flatMap(\.terminations).count, 2)
        }
    }

    @Test func `a duty's command that crashed two leaders waits for them to restart`() throws {
        let hooks = SimulatedHooks(seed: 1, bug: nil)
        hooks.commandBug = .dutyCrash
        let testbed = try Testbed.withShortGracePeriods(seed: 7)
        testbed.simulator.allowsTermination = true
        hooks.whileInstalled {
            testbed.run { testbed in
                let name = try key("swept")
                try await testbed.retry { await $0.put(name, bytes(600_000), through: testbed[0]) }
                try await testbed.retry { await $0.delete(name, through: testbed[0]) }
                try await testbed.wait("two leaders crash") {
                    $0.cluster.machines.flatMap(\.terminations).count >= 2
                }
                try await testbed.simulator.loop.sleep(for: .seconds(20))
                expectEqual(testbed.cluster.machines.flatMap(\.terminations).count, 2)
                let survivor = try #require(testbed.cluster.running.first)
                try await testbed.retry { await $0.put(name, bytes(100), through: survivor) }
            }
        }
    }
}
