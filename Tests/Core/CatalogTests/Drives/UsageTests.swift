import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

extension DriveWorld {
    /// Samples the group's drives and delivers the samples, as the leader would.
    @discardableResult
    func sampleUsage() throws -> RecordUsageSamples {
        if try self.group.view.ownership(of: AccountPolicy.slot) == nil {
            try self.group.own([AccountPolicy.slot])
        }
        try self.send(SampleDrives(try SampleDrives.due(after: nil, in: self.group.view).stale))
        let entries = try SampleDrives.due(after: nil, in: self.group.view).undelivered
        try self.send(RecordUsageSamples(entries))
        try self.send(SampleDrives([], delivered: entries.map(\.sample)))
        return RecordUsageSamples(entries)
    }
}

@Suite struct UsageTests {
    private static let sample = UsageSample(drive: ada.drive, owner: ada.owner, activeDay: 3)
    private static let bytes = TransferredBytes(uploaded: 5, downloaded: 7)
    static let sampleDrives = SampleDrives([ada.drive], delivered: [Self.sample])
    static let recordSamples = RecordUsageSamples(
        [.init(Self.sample, teams: [user("crew")])], isCounting: true)
    static let recordTraffic = RecordTraffic([
        .user(ada, Self.bytes, isActive: true), .cluster(Self.bytes),
        .link(UsersTests.token(5), drive: ada.drive, LinkVisits(views: 1, downloads: 2)),
    ])
    static let queries = [
        AnyQuery(SpaceQuery(of: ada.drive, for: ada, days: 7)),
        AnyQuery(LargestItemsQuery(.versions, of: ada.drive, for: ada, after: KeySuffix([1]))),
        AnyQuery(LinkVisitsQuery(of: ada.drive, for: ada)),
        AnyQuery(UsageHistoryQuery(of: .team(ada), days: 7, at: Timestamp(milliseconds: 5))),
        AnyQuery(AccountUsageQuery(ofTeams: true, byTraffic: true)),
    ]

    private let world: DriveWorld

    init() throws { self.world = try DriveWorld() }

    private func put(_ name: String, _ size: UInt64) throws {
        try self.world.change(self.world.put(path(name), size: size, createsParents: true))
    }

    private func space() throws -> SpaceQuery.Answer {
        unwrap(try self.world.query(SpaceQuery(of: ada.drive, for: ada, days: 366)).found)
    }

    private func types() throws -> [String] {
        try DriveChecker(ada.drive, in: self.world.group).checkSums()
        return unwrap(try self.space().typeCounts).types.map {
            "\($0.type) \($0.files) \($0.bytes)"
        }
    }

    private func largest(_ list: SizeRanking) throws -> [String] {
        let page = try self.world.query(LargestItemsQuery(list, of: ada.drive, for: ada)).found
        return unwrap(page).items.map { "\($0.located.item.name) \($0.bytes)" }
    }

    private func cluster() throws -> UsageHistory {
        let query = UsageHistoryQuery(of: .cluster, days: 366, at: self.world.group.time)
        return unwrap(try self.world.query(query).found)
    }

    private func pass(days: Int) throws {
        self.world.group.pass(.seconds(86_400 * days))
        try self.world.group.open(client)
        try self.world.expireRows()
    }

    @Test func `the counters follow saves, renames, moves, the trash and its emptying`() throws {
        try self.world.sampleUsage()
        try self.put("a/b/one.pdf", 20_000)
        try self.put("a/b/one.pdf", 30_000)
        try self.put("a/two.jpg", 50_000)
        try self.put("small.jpg", 1)
        try expectEqual(self.types(), ["image 2 50001", "pdf 1 30000"])
        try expectEqual(self.largest(.folders), ["a 80000", "b 30000"])
        try expectEqual(self.largest(.versions), ["one.pdf 20000"])
        try self.world.change(self.world.move(path("a/two.jpg"), to: path("two.zip")))
        try expectEqual(self.largest(.files), ["two.zip 50000", "one.pdf 30000"])
        let folder = try self.world.change(self.world.delete(path("a"))).item.number
        try expectEqual(self.largest(.files) + self.largest(.folders), ["two.zip 50000"])
        try expectEqual(self.types(), ["image 1 1", "pdf 1 30000", "archive 1 50000"])
        try self.world.change(self.world.move(ItemPath(from: folder), to: path("back")))
        try expectEqual(self.largest(.folders).sorted(), ["b 30000", "back 30000"])
        try self.world.change(self.world.delete(path("back")))
        try self.world.send(EmptyTrash(of: ada.drive, by: ada))
        try self.world.expireRows()
        try expectEqual(self.types(), ["image 1 1", "archive 1 50000"])
        try expectEqual(self.space().history.current, StoredBytes(files: 50_001))
    }

    @Test func `older files are counted once, although they change meanwhile`() throws {
        try self.world.group.rewriteRow(inTable: 0x49) { (drive: inout Drive) in
            drive.derived.typeCounts = nil
        }
        for number in 0..<1_100 { try self.put("old/\(number).pdf", 20_000) }
        try self.put("old/0.pdf", 20_000)
        try expectEqual(self.largest(.files), [])
        try self.world.sampleUsage()
        #expect(try !self.space().history.isComplete)
        for number in 0..<200 {
            try self.world.change(
                self.world.move(path("old/\(number).pdf"), to: path("\(number).zip")))
        }
        try self.world.sampleUsage()
        #expect(try self.space().history.isComplete)
        try expectEqual(self.types(), ["pdf 900 18000000", "archive 200 4000000"])
        try expectEqual(self.largest(.versions), ["0.zip 20000"])
    }

    @Test func `an idle drive needs no command, and keeps its history until that expires`() throws {
        try self.put("a", 10)
        try self.world.sampleUsage()
        try self.pass(days: 3)
        let due = try SampleDrives.due(after: nil, in: self.world.group.view)
        #expect(due.stale.isEmpty && due.undelivered.isEmpty)
        try self.put("b", 5)
        try self.world.sampleUsage()
        try self.pass(days: 1)
        let today = UsageDay.number(at: self.world.group.time)
        for history in [try self.space().history, try self.cluster()] {
            expectEqual(
                history.series(count: 30, through: today).map { $0.closing.files },
                [10, 10, 10, 15, 15])
        }
        try self.pass(days: 370)
        try expectEqual(self.space().history.days + self.cluster().days, [])
        try expectEqual(self.cluster().current.files, 15)
    }

    @Test func `a clock that is a day behind deletes no day, and a year ahead leaves none`() throws
    {
        try self.pass(days: 3)
        try self.world.send(RecordTraffic([.user(ada, Self.bytes, isActive: true)]))
        let days = try self.space().history.days
        for jump in [-1, 1, 365] { try self.world.jump(days: jump) }
        try self.world.send(RecordTraffic([.user(ada, Self.bytes, isActive: true)]))
        try self.world.jump(days: -365)
        try expectEqual(self.space().history.days, days)
    }

    @Test func `a clock that undoes real downtime, or visits another month, loses no traffic`()
        throws
    {
        try self.world.send(SetGroupVersion(to: .release04))
        let traffic = RecordTraffic([.user(ada, Self.bytes, isActive: true)])
        func monthly() throws -> UInt64 {
            try self.world.sampleUsage().entries[0].sample.monthlyTraffic.uploaded
        }
        for _ in 0..<2 {
            try self.world.jump(days: 4)
            try self.world.send(traffic)
        }
        let days = try self.space().history.days
        try self.world.jump(days: -7)
        try expectEqual(self.space().history.days, [])
        try self.world.jump(days: 7)
        try expectEqual(self.space().history.days.map(\.traffic), days.map(\.traffic))
        for jump in [60, -60] {
            try self.world.jump(days: jump)
            try self.world.send(traffic)
        }
        try expectEqual(monthly(), 3 * Self.bytes.uploaded)
    }

    @Test func `a late or repeated delivery changes nothing`() throws {
        try self.put("a", 10)
        let first = try self.world.sampleUsage()
        try self.put("b", 5)
        let second = try self.world.sampleUsage()
        for delivery in [second, first] { try self.world.send(delivery) }
        try expectEqual(self.cluster().current, StoredBytes(files: 15))
    }

    @Test func `a user is active once a day, and visitors don't count`() throws {
        try self.world.sampleUsage()
        for (isActive, expected) in [(false, 0), (true, 1), (true, 1)] {
            try self.world.send(RecordTraffic([.user(ada, Self.bytes, isActive: isActive)]))
            try self.world.sampleUsage()
            try expectEqual(self.cluster().days.first?.activeUsers, UInt64(expected))
        }
        try expectEqual(self.space().history.days.first?.traffic.downloaded, 21)
    }

    @Test func `counts saturate, and those of other groups are reported as skipped`() throws {
        let huge = RecordTraffic.Count.user(ada, TransferredBytes(uploaded: .max), isActive: true)
        let outcome = try self.world.send(
            RecordTraffic([huge, .user(user("bob"), Self.bytes, isActive: true), huge]))
        expectEqual(outcome, .trafficRecorded(skipped: 0b010))
        try expectEqual(self.space().history.days.first?.traffic.uploaded, UInt64.max)
    }

    @Test func `only the user sees their traffic and active days among a drive's managers`() throws
    {
        let bob = user("bob")
        try self.world.change(SetGrant(.manager, to: bob, on: ItemPath(), in: ada.drive, by: ada))
        try self.world.send(RecordTraffic([.user(ada, Self.bytes, isActive: true)]))
        try expectEqual(self.space().history.days.map(\.activeUsers), [1])
        let space = try self.world.query(SpaceQuery(of: ada.drive, for: bob, days: 1)).found
        expectEqual(unwrap(space).history.days.map(\.activeUsers), [0])
        expectEqual(unwrap(space).history.days.map(\.traffic), [TransferredBytes()])
    }

    @Test func `a team has the storage of a drive that it inherits from a user`() throws {
        let crew = user("crew")
        try self.put("a", 10)
        try self.world.sampleUsage()
        try self.world.send(TransferDrive(ada.drive, from: ada, to: crew))
        try self.world.sampleUsage()
        let query = UsageHistoryQuery(of: .team(crew), days: 1, at: self.world.group.time)
        try expectEqual(self.world.query(query).found?.current.files, 10)
        try expectEqual(self.cluster().current.files, 10)
    }

    @Test func `users in many teams shorten a page, which sampling leaves as it is`() throws {
        // Each world restarts the stream's numbers, so commands sent before it would be replayed.
        let worlds = try (0..<8).map {
            try DriveWorld(self.world.group, owner: user("member\($0)"))
        }
        for world in worlds {
            for team in 0..<CatalogLimits.teamsPerUser {
                try world.send(SetMembership(of: world.owner, in: user("team\(team)"), as: .editor))
            }
        }
        let first = try SampleDrives.due(after: nil, in: self.world.group.view)
        try self.world.send(SampleDrives(first.stale))
        let second = try SampleDrives.due(after: nil, in: self.world.group.view)
        expectEqual(second.undelivered.map(\.sample.drive), first.stale)
        expectEqual(second.undelivered.flatMap(\.teams).count, 600)
    }

    @Test func `a month begins on its first day`() {
        // 1970-01-01, 2024-02-29, 2024-03-01 and 2026-12-31.
        let days: [UInt16] = [0, 19_782, 19_783, 20_818]
        expectEqual(days.map { UsageDay.month(of: $0) }, [0, 19_754, 19_783, 20_788])
    }
}
