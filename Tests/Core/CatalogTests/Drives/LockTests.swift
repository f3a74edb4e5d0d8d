import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

/// Locks, on a drive with the files `top/in/a`, `top/b` and `c`, where `bob` may edit `top`.
@Suite struct LockTests {
    private let world: DriveWorld
    private let bob = user("bob")
    private var drive: BucketName { self.world.drive }

    init() throws {
        self.world = try DriveWorld()
        for file in ["top/in/a", "top/b", "c"] {
            try self.world.change(self.world.put(path(file), createsParents: true))
        }
        try self.grant(.editor, to: self.bob)
    }

    private func grant(_ role: DriveRole?, to recipient: UserName) throws {
        try self.world.change(
            SetGrant(role, to: recipient, on: path("top"), in: self.drive, by: ada))
    }

    private static func token(_ number: Int) -> LockToken {
        LockToken(random: [UInt8(number >> 8), UInt8(number & 255)] + Array(2..<16))
    }

    /// Returns why the lock was refused, or `nil` if it was granted.
    @discardableResult
    private func lock(
        _ text: String, _ number: Int = 1, deep: Bool = false, shared: Bool = false,
        by subject: Subject? = nil, seconds: UInt32 = 60, kind: Lock.Kind = .token
    ) throws -> DriveRefusal? {
        let request = LockItem.Request.new(
            Self.token(number), Lock.Options(isDeep: deep, isShared: shared, kind: kind))
        let outcome = try self.world.send(
            LockItem(
                request, on: path(text), in: self.drive, by: subject ?? Subject(self.bob),
                seconds: seconds))
        if case .driveRefused(let refusal) = outcome { return refusal }
        return nil
    }

    @Test(arguments: [false, true])
    func `a lock lasts for its timeout, however the clock jumps`(isCorrected: Bool) throws {
        let (group, jump) = (self.world.group, Duration.seconds(400 * 86_400))
        if isCorrected { group.jump(jump) }
        try self.lock("top/b")
        group.jump(isCorrected ? jump * -1 : jump)
        try self.world.expireRows()
        group.pass(.seconds(59))
        try expectEqual(self.refusal(self.put("top/b")), .locked)
        try expectEqual(self.locks().map(\.expires), [group.time + .seconds(1)])
        group.pass(.seconds(1))
        try expectNil(self.refusal(self.put("top/b")))
    }

    private func presenting(_ numbers: Int..., as name: UserName) -> Subject {
        var subject = Subject(name)
        subject.lockTokens = numbers.map(Self.token)
        return subject
    }

    private func put(_ text: String, by subject: Subject = Subject(ada)) -> PutFile {
        let file = self.world.file(path(text), size: 3)
        return PutFile(
            file.file, .object(file.content), to: path(text), in: self.drive, by: subject,
            missingFolders: .created)
    }

    private func refusal(_ command: any Command) throws -> DriveRefusal? {
        let result = try self.world.group.send(AnyCommand(command))
        if case .driveRefused(let refusal) = result?.read(as: DriveOutcome.self) { return refusal }
        return nil
    }

    private func locks(_ text: String = "") throws -> [Lock] {
        let query = LocksQuery(path(text), in: self.drive, for: ada, at: self.world.group.time)
        let found = unwrap(try self.world.query(query).found)
        return found.covering + found.below
    }

    @Test func `a lock on a file blocks every command that would change, move or delete it`() throws
    {
        try self.lock("top/in/a")
        let (world, file) = (self.world, path("top/in/a"))
        let plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)
        let commands: [any Command] = [
            self.put("top/in/a"), self.put("top/in/a").with(SaveConditions()),
            OpenFileUpload(plan, to: file, in: self.drive, by: ada),
            CopyFile(path("c"), to: file, in: self.drive, by: ada),
            SetFileMetadata(
                file, in: self.drive, by: ada, attributes: ObjectAttributes(),
                modifiedNanoseconds: 1),
            world.move(file, to: path("d")), world.move(file, to: path("top/in/A")),
            world.move(file, to: path("c"), replaces: true),
            world.move(path("c"), to: file, replaces: true), world.move(path("top"), to: path("d")),
            world.delete(file), world.delete(path("top")),
        ]
        let before = try world.item(path(""))
        for command in commands { try expectEqual(self.refusal(command), .locked, "\(command)") }
        try expectEqual(world.item(path("")), before)
        try expectNil(self.refusal(self.put("top/in/other")))
        try expectNil(
            self.refusal(SetGrant(.viewer, to: user("eve"), on: file, in: self.drive, by: ada)))
    }

    @Test func `a user lock lets its holder write, unless their office program has a lock too`()
        throws
    {
        let save = self.put("top/b", by: Subject(self.bob))
        try self.lock("top/b", kind: .automatic)
        try expectNil(self.lock("top/b", 2, kind: .manual))
        try expectEqual(self.locks().map(\.token), [Self.token(2)])
        try expectEqual(self.lock("top/b", 3, by: Subject(ada), kind: .manual), .locked)
        try expectEqual(self.refusal(self.put("top/b")), .locked)
        try expectNil(self.refusal(save))
        try expectNil(self.lock("top/b", 3))
        try expectEqual(self.refusal(self.put("top/b", by: Subject(self.bob))), .locked)
        try expectNil(self.refusal(self.put("top/b", by: self.presenting(3, as: self.bob))))
    }

    @Test func `a lock, its expiry and its revocation change only the file's ancestors`() throws {
        func changed(by act: () throws -> Void) throws -> [Bool] {
            let paths = ["", "top/in", "top/in/a"].map { path($0) }
            let before = try paths.map { try self.world.item($0) }
            try act()
            return try zip(paths, before).map { try self.world.item($0) != $1 }
        }
        let locked = try changed { _ = try self.lock("top/in/a") }
        self.world.group.pass(.seconds(60))
        let expired = try changed { try self.world.expireRows() }
        try self.lock("top/in/a")
        let revoked = try changed { try self.grant(nil, to: self.bob) }
        for result in [locked, expired, revoked] { expectEqual(result, [true, true, false]) }
    }

    @Test func `only the holder can use a token`() throws {
        try self.lock("top/b")
        try expectEqual(self.refusal(self.put("top/b", by: self.presenting(1, as: ada))), .locked)
        try expectEqual(self.refusal(self.put("top/b", by: Subject(self.bob))), .locked)
        try expectNil(self.refusal(self.put("top/b", by: self.presenting(1, as: self.bob))))
        try expectEqual(self.locks().count, 1)
    }

    @Test(arguments: [false, true])
    func `a lock on a folder protects its list of children, and a deep one all descendants`(
        deep: Bool
    ) throws {
        try self.lock("top", deep: deep)
        let world = self.world
        let ofMembers: [any Command] = [
            self.put("top/new"), world.makeFolder(path("top/new")), world.delete(path("top/b")),
            world.move(path("c"), to: path("top/c")), world.move(path("top/b"), to: path("b")),
            SetProperties([1], of: path("top"), in: self.drive, by: ada),
        ]
        for command in ofMembers { try expectEqual(self.refusal(command), .locked, "\(command)") }
        for file in ["top/b", "top/in/a", "top/in/new"] {
            #expect(try self.refusal(self.put(file)) == (deep ? .locked : nil))
        }
    }

    @Test(arguments: ["top", "top/in"], [false, true])
    func `a lock doesn't tell an uploader which folders exist`(locked: String, deep: Bool) throws {
        let eve = user("eve")
        try self.grant(.uploader, to: eve)
        try self.lock(locked, deep: deep)
        let query = LocksQuery(path("top"), in: self.drive, for: ada, at: self.world.group.time)
        let top = unwrap(try self.world.query(query).found).located.item.number
        let expected: DriveRefusal? = locked == "top" ? .locked : nil
        for text in ["in/a", "in/new", "missing/new"] {
            let file = self.world.file(path(text), size: 3)
            let put = PutFile(
                file.file, .object(file.content), to: path(text, from: top), in: self.drive,
                by: eve, missingFolders: .created)
            try expectEqual(self.refusal(put), expected, "\(text)")
        }
    }

    @Test func `a locked file fails alone in a batch`() throws {
        try self.lock("top/b")
        let files = ["top/b", "d"].map { self.world.file(path($0), size: 3) }
        let outcome = try self.world.send(PutFiles(files, in: self.drive, by: ada))
        expectEqual(outcome.files.map { $0 == .refused(.locked) }, [true, false])
    }

    @Test func `overlapping locks conflict unless all are shared`() throws {
        try self.lock("top/in", deep: true, shared: true)
        try expectEqual(self.lock("top/in", 2), .locked)
        try expectEqual(self.lock("top/in/a", 2), .locked)
        try expectEqual(self.lock("top", 2, deep: true), .locked)
        try expectNil(self.lock("top", 2))
        try expectNil(self.lock("top/in", 3, deep: true, shared: true, by: Subject(ada)))
        try expectNil(self.refusal(self.put("top/in/a", by: self.presenting(3, as: ada))))
    }

    @Test func `moving a folder releases the locks in it, and a replaced file keeps its own`()
        throws
    {
        try self.lock("top/in/a")
        try self.lock("top/b", 2)
        let holder = self.presenting(1, 2, as: self.bob)
        try self.world.change(
            MoveItem(path("top/in"), to: path("top/out"), in: self.drive, by: holder))
        try self.world.change(
            MoveItem(
                path("top/out/a"), to: path("top/b"), in: self.drive, by: holder, replaces: true))
        try expectEqual(self.locks().map(\.token), [Self.token(2)])
    }

    @Test func `a lock ends an hour after its last refresh, and leaves no row`() throws {
        let before = try self.world.group.drive(self.drive)
        try self.lock("top/b")
        let refresh = LockItem(
            .refresh, on: path("top/b"), in: self.drive, by: self.presenting(1, as: self.bob),
            seconds: .max)
        try self.world.send(refresh)
        self.world.group.pass(.seconds(3_599))
        try expectEqual(self.refusal(self.put("top/b")), .locked)
        self.world.group.pass(.seconds(1))
        try expectEqual(self.world.send(refresh), .driveRefused(.noSuchLock))
        #expect(try self.world.group.drive(self.drive) != before)
        try self.world.expireRows()
        try expectEqual(self.world.group.drive(self.drive), before)
        #expect(!refresh.grows)
    }

    @Test(arguments: [nil, DriveRole.viewer, .uploader])
    func `a lock ends with its holder's grant`(role: DriveRole?) throws {
        try self.lock("top/in/a")
        try self.lock("top/b", 2, by: Subject(ada))
        try self.grant(.manager, to: self.bob)
        try expectEqual(self.locks().count, 2)
        try self.grant(role, to: self.bob)
        try self.grant(.editor, to: self.bob)
        try expectEqual(self.locks().map(\.holder), [ada])
    }

    @Test func `leaving a team ends only the locks that depend on it`() throws {
        var member = Subject(user("eve"))
        member.teams = [Membership(.viewer, in: user("crew"))]
        try self.grant(.editor, to: user("crew"))
        try self.lock("top/in/a", by: member)
        try self.lock("top/b", 2)
        try self.world.group.revokeClaims(of: member.user, in: self.drive, keeping: member.teams)
        try self.world.group.revokeClaims(of: self.bob, in: self.drive, keeping: [])
        try expectEqual(self.locks().count, 2)
        try self.world.group.revokeClaims(of: member.user, in: self.drive, keeping: [])
        try expectEqual(self.locks().map(\.holder), [self.bob])
        try self.world.group.revokeClaims(of: self.bob, in: self.drive, keeping: nil)
        try expectEqual(self.locks(), [])
    }

    @Test func `a manager can break a lock on an item that they manage, but not above it`() throws {
        try self.lock("", deep: true, by: Subject(ada))
        try self.grant(.manager, to: self.bob)
        func unlock(by name: UserName) -> UnlockItem {
            UnlockItem(Self.token(1), on: path("top/b"), in: self.drive, by: name)
        }
        try expectEqual(self.refusal(unlock(by: self.bob)), .forbidden)
        try expectNil(self.refusal(unlock(by: ada)))
        try expectEqual(self.refusal(unlock(by: ada)), .noSuchLock)
        try self.lock("top/b", by: Subject(ada))
        try expectNil(self.refusal(unlock(by: self.bob)))
    }

    @Test func `locks are limited per item and per user, and one command can release them all`()
        throws
    {
        let perItem = CatalogLimits.locksPerItem
        for number in 0..<CatalogLimits.claimsPerUser {
            let file = "top/in/\(number / perItem)"
            if number % perItem == 0 { try self.world.change(self.put(file)) }
            try #require(try self.lock(file, number, shared: true) == nil)
            if number == perItem - 1 {
                try expectEqual(self.lock(file, 9_999, shared: true), .limitReached)
            }
        }
        try expectEqual(self.lock("top/b", 9_999), .limitReached)
        try self.grant(.editor, to: user("eve"))
        for name in [ada, user("eve")] {
            try expectNil(self.lock("top/b", by: Subject(name)))
            try self.world.change(
                UnlockItem(Self.token(1), on: path("top/b"), in: self.drive, by: name))
        }
        try self.grant(nil, to: self.bob)
        try expectEqual(self.locks(), [])
        try expectNil(self.lock("top/b", by: Subject(ada)))
    }

    @Test func `clients learn of every lock that a revocation releases`() throws {
        let deep = "top/in/" + String(repeating: "d/", count: 30)
        let folders = (0..<CatalogLimits.claimsPerUser).map { "top/in/\($0)/" + deep.dropFirst(7) }
        for (number, folder) in folders.enumerated() {
            try self.world.change(self.put(folder + "a"))
            try #require(try self.lock(folder + "a", number) == nil)
        }
        func changes() throws -> [VersionID?] {
            try folders.map { try self.world.item(path(String($0.dropLast())))?.change }
        }
        let before = try changes()
        try self.grant(nil, to: self.bob)
        try expectEqual(self.locks(), [])
        try self.world.expireRows()
        try expectEqual(zip(before, changes()).count { $0 == $1 }, 0)
    }

    @Test func `refused moves and listings read no more rows as locks are added`() throws {
        let group = self.world.group
        func rowsRead(afterLocking numbers: Range<Int>) throws -> Int {
            for number in numbers {
                try self.world.change(self.put("top/in/\(number)"))
                try self.lock("top/in/\(number)", number)
            }
            let meter = MeteredReader(over: group.store)
            let move = self.world.move(path("top"), to: path("d"))
            try expectEqual(self.refusal(move), .locked)
            _ = try group.catalog.execute(
                [group.command(move)], at: group.index.next, clock: group.time, reading: meter)
            _ = try ChildrenQuery(of: path(""), in: self.drive, for: ada)
                .answer(from: CatalogView(meter))
            return .max - meter.remainingRows
        }
        try expectEqual(rowsRead(afterLocking: 0..<3), rowsRead(afterLocking: 3..<30))
    }

    @Test func `saving a file checks the client's conditions, and tells whether it was new`() throws
    {
        func save(_ text: String, _ change: (inout SaveConditions) -> Void) -> PutFile {
            var conditions = SaveConditions()
            change(&conditions)
            return self.put(text).with(conditions)
        }
        let stamp = try self.world.item(path("c"))?.stamp
        try expectEqual(self.refusal(save("C") { $0.isCaseSensitive = true }), .changed)
        try expectEqual(self.refusal(save("c") { $0.lock = Self.token(1) }), .changed)
        try expectEqual(self.refusal(save("d") { $0.stamp = stamp }), .changed)
        #expect(try self.world.change(save("c") { $0.stamp = stamp }).isReplacement)
        try expectEqual(self.refusal(save("c") { $0.stamp = stamp }), .changed)
        #expect(try !self.world.change(save("d") { _ in }).isReplacement)
    }
}
