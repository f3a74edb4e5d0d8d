import Catalog
import Primitives
import TestSupport
import Testing

private let day = Duration.seconds(86_400)

extension DriveWorld {
    /// Lets uptime pass, and expires what is due.
    func run(days: Int) throws {
        self.group.pass(day * days)
        try self.group.open(client)
        try self.expireRows()
    }

    /// Changes only the date, and expires what is due.
    func jump(days: Int) throws {
        self.group.jump(day * days)
        try self.expireRows()
    }

    func trashFile() throws {
        try self.change(self.put(path("deleted")))
        try self.change(self.delete(path("deleted")))
    }

    func trashCount(for user: UserName = ada) throws -> Int? {
        try self.query(TrashQuery(of: self.drive, for: user)).found?.items.count
    }
}

@Suite struct GroupClockTests {
    private let world: DriveWorld
    private let bob = user("bob")
    private var group: CatalogGroup { self.world.group }

    init() throws {
        self.world = try DriveWorld()
        try self.world.run(days: 1_000)
    }

    private func versionCount(for user: UserName = ada) throws -> Int? {
        try self.world.query(FileVersionsQuery(of: path("a"), in: ada.drive, for: user)).found?
            .count
    }

    private func createHistory() throws {
        try self.world.trashFile()
        for size in [UInt64(1), 2] { try self.world.change(self.world.put(path("a"), size: size)) }
    }

    // MARK: Ages

    /// The jumps in days before and after the history is created, and the days until it expires.
    @Test(arguments: [(0, 400, 30), (-1, 1, 30), (-400, 400, 30), (5, -5, 35)])
    func `history expires once both date and age say so`(before: Int, after: Int, days: Int) throws
    {
        try self.world.jump(days: before)
        try self.createHistory()
        try self.world.jump(days: after)
        try self.world.run(days: days - 1)
        try expectEqual([self.world.trashCount(), self.versionCount()], [1, 1])
        try self.world.run(days: 1)
        try expectEqual([self.world.trashCount(), self.versionCount()], [0, 0])
    }

    @Test func `an operator can count downtime as age`() throws {
        try self.createHistory()
        try self.world.jump(days: 400)
        for (days, left) in [(UInt32(29), 1), (29, 1), (30, 0)] {
            _ = try self.group.propose(AdjustClock.advance(seconds: days * 86_400))
            try self.world.expireRows()
            try expectEqual(self.world.trashCount(), left)
        }
    }

    @Test func `an idle group logs its age`() throws {
        self.group.pass(.seconds(599))
        try expectNil(ExpireRows.due(at: self.group.reading, in: self.group.view))
        self.group.pass(.seconds(1))
        try expectEqual(ExpireRows.due(at: self.group.reading, in: self.group.view), ExpireRows([]))
    }

    @Test(arguments: 0..<UInt64(4))
    func `nothing is older than the uptime since its stamp`(seed: UInt64) {
        var (random, clock) = (SeededGenerator(seed: seed), GroupClock())
        var (date, uptime) = (self.group.time, Duration.zero)
        var stamps: [(date: Timestamp, uptime: Duration)] = []
        for term in 1...UInt64(300) {
            let elapsed = Duration.seconds(Int.random(in: 0..<50_000, using: &random))
            uptime += elapsed
            date = date + elapsed + .seconds(3_600 * Int.random(in: -40..<90, using: &random))
            clock.follow(ClockReading(date: date, term: Term(term), uptime: elapsed))
            stamps.append((clock.time, uptime))
            let (stamp, cutoff) = (
                unwrap(stamps.randomElement(using: &random)), clock.date(aged: day)
            )
            #expect(clock.age(of: stamp.date) <= uptime - stamp.uptime)
            #expect(clock.age(of: cutoff) == day && clock.age(of: cutoff + .seconds(1)) < day)
        }
        #expect(clock.gaps.count <= GroupClock.maxGaps)
    }

    @Test func `a server that is off every night keeps ages within a tenth`() {
        var clock = GroupClock()
        for night in 1...400 {
            let date = self.group.time + day * night
            clock.follow(ClockReading(date: date, term: Term(UInt64(night)), uptime: day / 3))
        }
        for days in [3, 90, 270] {
            #expect((0.9...1).contains(clock.age(of: clock.time + day * -days) / (day * days / 3)))
        }
    }

    @Test func `a jump deletes neither an orphan nor its tombstone`() throws {
        let (group, key, store) = (try CatalogGroup.withBucket(), chunkKey(1), NodeID(1))
        _ = try group.propose(MarkChunksForDeletion(holder: store, chunks: [key]))
        let authorize = AuthorizeDeletions(grace: day, chunks: [.init(key: key, homes: [store])])
        for command: any Command in [authorize, ForgetChunks([key])] {
            group.jump(day * 400)
            try expectEqual(group.verdicts(of: command), [.tooEarly])
            group.pass(day)
            try expectEqual(group.verdicts(of: command), [.done])
            _ = try group.propose(ConfirmDeletions(node: store, chunks: [key]))
        }
    }

    // MARK: Corrections

    @Test func `a chunk that was sealed during an undone jump is refused`() throws {
        let group = try CatalogGroup.withBucket()
        group.jump(day * 400)
        try group.send(put("a"))
        let late = put("b", chunks: [chunk(1)], oldestSealed: group.time)
        group.jump(day * -400)
        try expectEqual(group.send(late)?.isChunkMarkedForDeletion, true)
    }

    /// Jumps in days, and the days by which log time is then ahead of the date.
    @Test(arguments: [
        ([-1], 0), ([-2], 2), ([400, -401], 0), ([400, -402], 402), ([9, 9, -18], 0),
    ])
    func `log time goes back only to undo a jump, or by a day`(jumps: [Int], lead: Int) throws {
        for days in jumps { try self.world.jump(days: days) }
        try self.world.run(days: 1)
        let clock = try self.group.view.clock()
        expectEqual(clock.time, self.group.time + day * lead)
        expectEqual(clock.error(of: self.group.time), day * -lead)
        _ = try self.group.propose(AdjustClock.accept)
        try expectEqual(self.group.view.clock().time, self.group.time)
    }

    @Test(arguments: [(0, 400), (400, -400)])
    func `the backup hold lasts a minute, however the clock jumps`(before: Int, after: Int) throws {
        try self.world.jump(days: before)
        _ = try self.group.propose(SetBackupHold(.acquire, holder: 1))
        try self.world.jump(days: after)
        try expectEqual(self.group.propose(SetBackupHold(.acquire, holder: 2)), .backupHoldTaken)
        self.group.pass(BackupHold.lifetime)
        try expectEqual(self.group.propose(SetBackupHold(.acquire, holder: 2)), .backupHoldSet)
    }

    private func signIn(_ number: UInt8) throws -> CreateUserSession.Outcome {
        var create = CreateUserSession(
            user: ada, token: UsersTests.token(number), label: "", lifetimeSeconds: 60,
            password: UsersTests.password.sha256)
        create.options.proof = .code(step: UInt64(self.group.time.seconds / 30))
        return try self.world.send(create)
    }

    private func session(_ number: UInt8) throws -> UserSession? {
        try self.world.query(UserSessionQuery(UsersTests.token(number), in: ada.slot)).found?
            .session
    }

    @Test func `a sign-in from the future is cut, isn't recent, and blocks no code`() throws {
        try self.world.send(SetTwoFactor(DriveSamples.twoFactor, of: ada))
        let now = self.group.time
        try self.world.jump(days: 400)
        try expectEqual(self.signIn(1), .signedIn)
        try expectEqual(self.session(1)?.isRecentlyAuthenticated(at: now), false)
        try self.world.jump(days: -400)
        try expectEqual(self.session(1)?.expires, now + .seconds(60))
        try expectEqual(self.session(1)?.isRecentlyAuthenticated(at: now + day * 400), false)
        try expectEqual([self.signIn(2), self.signIn(3)], [.signedIn, .signInRefused])
    }

    @Test(arguments: [false, true])
    func `an expired session or grant is refused at once, and returns with the date`(
        isRevoked: Bool
    ) throws {
        func roles() throws -> [DriveRole?] {
            [try self.world.query(ItemQuery(ItemPath(), in: ada.drive, for: self.bob)).found?.role]
                + (try self.group.view.shareNotices(limit: 9).map(\.role))
        }
        _ = try self.signIn(1)
        var grant = SetGrant(.viewer, to: self.bob, on: ItemPath(), in: ada.drive, by: ada)
        grant.expires = NewSetting(self.group.time + day)
        try self.world.change(grant)
        try self.world.jump(days: 400)
        try expectNil(self.session(1))
        try expectEqual(roles(), [nil, nil])
        if isRevoked {
            try self.world.change(
                SetGrant(nil, to: self.bob, on: ItemPath(), in: ada.drive, by: ada))
        }
        try self.world.jump(days: -400)
        #expect(try self.session(1) != nil)
        #expect(try roles() == (isRevoked ? [nil, nil] : [.viewer, .viewer]))
    }

    @Test func `a grant reveals exactly the history after it, whatever the dates`() throws {
        try self.world.jump(days: 400)
        try self.createHistory()
        try self.world.jump(days: -400)
        try self.world.change(
            SetGrant(.manager, to: self.bob, on: ItemPath(), in: ada.drive, by: ada))
        try expectEqual(
            [self.world.trashCount(for: self.bob), self.versionCount(for: self.bob)], [0, 0])
        try self.world.jump(days: -1)
        try self.createHistory()
        try expectEqual(
            [self.world.trashCount(for: self.bob), self.versionCount(for: self.bob)], [1, 2])
        try self.world.send(EmptyTrash(of: ada.drive, by: self.bob))
        try expectEqual([self.world.trashCount(for: self.bob), self.world.trashCount()], [0, 1])
    }
}
