import Catalog
import ClusterClient
import IORuntime
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

struct ShareScenarioTests {
    private static func names(_ prefix: String, in slots: Range<UInt16>) -> [UserName] {
        (0..<2_000).compactMap { UserName("\(prefix)\($0)") }
            .filter { slots.contains($0.slot.rawValue) }
    }

    @Test func `a page of notices for unavailable slots doesn't block a later one`() throws {
        let world = try MetaWorld(preferredLeaders: [GroupID(1): NodeID(1)])
        // The notices about an item are ordered by their recipients' names.
        let unavailable = Array(Self.names("away", in: 0..<4_096)[..<64])
        let users = Self.names("user", in: 4_096..<8_192)
        let (owner, recipient) = (users[0], users[1])
        let slots = SlotRange(first: Slot(rawValue: 0), last: Slot(rawValue: 4_095))
        let creations = [owner, recipient].map {
            AnyCommand(CreateUser(name: $0, isAdministrator: false, password: nil, wrappedKey: [1]))
        }
        try world.run {
            let leader = world.machines[0]
            for command in creations + [AnyCommand(ReleaseSlots(slots: slots, epoch: Epoch(10)))] {
                try await world.waitAsync("node 1 leads") {
                    try await world.ask(leader) { await $0.propose(command) } == true
                }
            }
            for user in unavailable + [recipient] {
                let grant = SetGrant(.viewer, to: user, on: ItemPath(), in: owner.drive, by: owner)
                let isSubmitted = try await world.ask(leader) { process in
                    let deadline = process.environment.loops[0].now + .seconds(10)
                    return (try? await process.client.submit(grant, deadline: deadline)) != nil
                }
                expectEqual(isSubmitted, true)
            }
            let query = SharesQuery(with: recipient)
            try await world.waitAsync("the last notice arrives") {
                try await world.ask(leader) { process in
                    let deadline = process.environment.loops[0].now + .seconds(10)
                    let shares = try? await process.client.query(query, deadline: deadline)
                    return shares?.found?.count == 1
                } == true
            }
        }
    }
}
