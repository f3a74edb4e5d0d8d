import Catalog
import ClusterClient
import IORuntime
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// An access key serves as the sign that group 1 has applied its first entry.
struct BootstrapScenarioTests {
    private let world: MetaWorld
    private let id: AccessKeyID

    init() throws {
        let ids: [AccessKeyID] = (1...200).compactMap { AccessKeyID("key-\($0)") }
        let owned = ids.filter { $0.slot.rawValue > 0 && $0.slot.rawValue < 8192 }
        let id = try #require(owned.first)
        let owner = try #require(OwnerID("root"))
        let key = AccessKey(id: id, owner: owner, state: .active, wrappedSecret: [1])
        self.id = id
        self.world = try MetaWorld(nodes: 1, initialCommands: [AnyCommand(CreateAccessKey(key))])
    }

    private func commit(_ command: AnyCommand) async throws {
        try await self.world.waitAsync("a command is applied") {
            try await self.world.ask(self.world.machines[0]) { await $0.propose(command) } == true
        }
    }

    /// Restarts the node, and gives the new leader time to propose the entry.
    private func restart() async throws {
        self.world.machines[0].crash()
        self.world.restart(self.world.machines[0])
        try await self.world.allJoin()
        try await self.world.simulator.loop.sleep(for: .seconds(2))
    }

    /// Returns `nil` if the group doesn't answer for the key's slot.
    private func hasKey() async throws -> Bool? {
        try await self.world.ask(self.world.machines[0]) { process -> Bool? in
            let deadline = process.environment.now + .seconds(5)
            do throws(ClusterError) {
                let query = AccessKeyQuery(self.id)
                return try await process.client.query(query, deadline: deadline).found != nil
            } catch { return nil }
        } ?? nil
    }

    @Test func `a group is bootstrapped even if another command came first`() throws {
        try self.world.run(isBootstrapping: false) {
            try await self.commit(AnyCommand(DeleteAccessKey(self.id)))
            try await self.restart()
            expectEqual(try await self.hasKey(), true)
        }
    }

    /// A move releases slots, and a restore vacates them.
    @Test(arguments: [false, true])
    func `a revoked key stays so after the group gave up its first slot`(isRestore: Bool) throws {
        let first = SlotRange(first: Slot(rawValue: 0), last: Slot(rawValue: 0))
        let release = AnyCommand(ReleaseSlots(slots: first, epoch: Epoch(2)))
        let vacate = AnyCommand(VacateSlots(slots: first, epoch: Epoch(2)))
        try self.world.run {
            expectEqual(try await self.hasKey(), true)
            try await self.commit(AnyCommand(DeleteAccessKey(self.id)))
            try await self.commit(isRestore ? vacate : release)
            try await self.restart()
            expectEqual(try await self.hasKey(), false)
        }
    }
}
