import Catalog
import ClusterClient
import IORuntime
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

@Suite(.ci) struct ShareScenarioTests {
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

    @Test func `a notification overtakes those of a large team`() throws {
        let world = try MetaWorld(preferredLeaders: [GroupID(1): NodeID(1)])
        // The queue is ordered by slot.
        let team = Self.names("team", in: 0..<4_096)[0]
        let users = Self.names("user", in: 4_096..<8_192)
        let (sender, other, member) = (users[0], users[1], users[2])
        var commands = [other, member].map {
            AnyCommand(CreateUser(name: $0, isAdministrator: false, password: nil, wrappedKey: [1]))
        }
        commands.append(AnyCommand(CreateTeam(team, wrappedKey: [1], quotaBytes: nil)))
        commands += users[2..<66].map { AnyCommand(SetTeamMember($0, as: .viewer, in: team)) }
        let setup = commands
        let shares = (UInt64(1)...40).map { number in
            RecordShare(
                ShareNotice(
                    item: DriveItem(ItemNumber(rawValue: number), in: sender.drive),
                    recipient: number < 40 ? team : other, role: .viewer, name: "a",
                    isFolder: true, sharedBy: sender, change: VersionID(rawValue: 1)))
        }
        try world.run {
            let leader = world.machines[0]
            for command in setup {
                try await world.waitAsync("node 1 leads") {
                    try await world.ask(leader) { await $0.propose(command) } == true
                }
            }
            _ = try await world.ask(leader) { (process) -> Int in
                let (client, deadline) = (process.client, process.environment.now + .seconds(10))
                let results = await shares.concurrentResults { (share) throws(ClusterError) in
                    _ = try await client.submit(share, deadline: deadline)
                }
                return results.count
            }
            try await world.waitAsync("all arrive, and the other user's isn't the last") {
                try await world.ask(leader) { (process) -> Bool in
                    let deadline = process.environment.now + .seconds(10)
                    var ids: [VersionID] = []
                    for user in [member, other] {
                        let query = InboxQuery(of: user)
                        let inbox = try? await process.client.query(query, deadline: deadline)
                        ids += inbox?.found?.entries.map(\.id) ?? []
                    }
                    return ids.count == 40 && ids.last != ids.max()
                } == true
            }
        }
    }
}
