import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

/// What others may hold in `ada`'s drive of 100 bytes, where `bob` and `eve` manage `in`.
@Suite struct ClaimTests {
    private let world: DriveWorld
    private let folder: ItemNumber
    private let bob = user("bob")
    private let eve = user("eve")

    init() throws {
        self.world = try DriveWorld(quotaBytes: 100)
        self.folder = try self.world.change(self.world.makeFolder(path("in"))).item.number
        for name in [self.bob, self.eve] { try self.grant(.manager, to: name) }
    }

    private func grant(_ role: DriveRole?, to name: UserName) throws {
        try self.world.change(SetGrant(role, to: name, on: path("in"), in: ada.drive, by: ada))
    }

    /// Announces uploads, and returns how many were admitted.
    @discardableResult
    private func open(
        _ count: Int = 1, size: UInt64 = 0, by subject: Subject, link: UInt8 = 0,
        address: UInt8? = nil
    ) throws -> Int {
        var plan = FileUpload.Plan(sizeBytes: size, partBytes: 100)
        plan.divisions = address.map { [UInt64(link), UInt64($0)] } ?? []
        return try (0..<count).count { number in
            plan.resumeKey = Array(repeating: link, count: 30) + [address ?? 0, UInt8(number)]
            let open = OpenFileUpload(
                plan, to: path("a", from: self.folder), in: ada.drive, by: subject)
            return try self.world.send(open) != .driveRefused(.limitReached)
        }
    }

    private func holders() throws -> [UserName]? {
        try self.world.query(FileUploadsQuery(of: nil, in: ada.drive)).found?.map(\.user)
    }

    @Test func `an editor's uploads use up only their own limit`() throws {
        try expectEqual(self.open(201, by: Subject(self.bob)), CatalogLimits.claimsPerUser)
        try expectEqual(self.open(by: Subject(self.eve)), 1)
        try expectEqual(self.open(by: Subject(ada)), 1)
        try self.grant(nil, to: self.bob)
        try expectEqual(self.holders(), [self.eve, ada])
    }

    @Test func `a link's uploads use up neither another link's limit nor its creator's`() throws {
        var visitor = Subject(ada)
        visitor.scope = AccessScope(.uploader, on: DriveItem(self.folder, in: ada.drive))
        try expectEqual(self.open(101, by: visitor, link: 1), 100)
        try expectEqual(self.open(101, by: visitor, link: 2), 100)
        try expectEqual(self.open(by: visitor, link: 3), 0)
        try expectEqual(self.open(by: Subject(ada)), 1)
    }

    @Test func `at the limit, a visitor takes the place of one who has more`() throws {
        var visitor = Subject(ada)
        visitor.scope = AccessScope(.uploader, on: DriveItem(self.folder, in: ada.drive))
        try self.open(by: visitor, link: 1, address: 9)
        try expectEqual(self.open(100, by: visitor, link: 1, address: 1), 99)
        try expectEqual(self.open(50, by: visitor, link: 1, address: 2), 49)
        try expectEqual(self.open(100, by: visitor, link: 2, address: 1), 100)
        try expectEqual(self.open(2, by: visitor, link: 3, address: 3), 2)
        let uploads = unwrap(try self.world.query(FileUploadsQuery(of: nil, in: ada.drive)).found)
        let counts = Dictionary(uploads.map { ($0.plan.divisions, 1) }, uniquingKeysWith: +)
        expectEqual(counts, [[1, 9]: 1, [1, 1]: 49, [1, 2]: 49, [2, 1]: 99, [3, 3]: 2])
    }

    @Test func `announced uploads leave the owner half of the free space`() throws {
        try self.open(20, size: 10, by: Subject(self.bob))
        try self.world.change(self.world.put(path("own"), size: 50))
    }

    enum Ending: CaseIterable { case revoked, demoted, leftTeam, disabled, purged }

    @Test(arguments: Ending.allCases)
    func `an upload and its quota are released when access ends`(ending: Ending) throws {
        let crew = user("crew")
        var member = Subject(user("max"))
        member.teams = [Membership(.viewer, in: crew)]
        try self.grant(.editor, to: crew)
        try self.open(size: 10, by: member)
        try self.open(size: 1, by: Subject(ada))
        try self.world.group.revokeClaims(of: member.user, in: ada.drive, keeping: member.teams)
        try expectEqual(self.world.group.drive(ada.drive)?.reservedBytes, 11)
        switch ending {
        case .revoked: try self.grant(nil, to: crew)
        case .demoted: try self.grant(.viewer, to: crew)
        case .leftTeam, .disabled:
            let teams: [Membership]? = ending == .leftTeam ? [] : nil
            try self.world.group.revokeClaims(of: member.user, in: ada.drive, keeping: teams)
        case .purged:
            try self.world.change(self.world.delete(path("in")))
            try self.world.change(PurgeItem(self.folder, in: ada.drive, by: ada))
        }
        try expectEqual(self.holders(), [ada])
        try expectEqual(self.world.group.drive(ada.drive)?.reservedBytes, 1)
    }

    @Test func `a late revocation spares the claims of a user who has regained access`() throws {
        let (crew, group) = (user("crew"), self.world.group)
        let member = Subject(user("max"), teams: [Membership(.viewer, in: crew)])
        func claim(_ number: UInt8) throws {
            try self.open(by: member, link: number)
            let token = LockToken(random: Array(repeating: number, count: LockToken.sizeBytes))
            try self.world.send(
                LockItem(
                    .new(token, Lock.Options()), on: path("\(number)", from: self.folder),
                    in: ada.drive, by: member, seconds: 60))
        }
        for name in ["1", "2"] {
            try self.world.change(self.world.makeFolder(path(name, from: self.folder)))
        }
        try self.grant(.editor, to: crew)
        try claim(1)
        let claims = unwrap(try HeldClaims.next(after: nil, in: group.view))
        let teamless = unwrap(try self.world.query(UserQuery(ada)).found)
        let late = try claims.releases(given: teamless, in: group.view)
        try claim(2)
        for command in late { try group.send(command) }
        try expectEqual(self.holders(), [member.user])
        try self.world.change(self.world.delete(path("in/1")))
        try expectEqual(self.world.send(self.world.delete(path("in/2"))), .driveRefused(.locked))
    }

    @Test func `a manager can take only half of an item's links`() throws {
        func create(_ number: UInt8, by name: UserName) -> CreateShareLink {
            CreateShareLink(UsersTests.token(number), to: path("in"), in: ada.drive, by: name)
        }
        for number: UInt8 in 0..<50 { try self.world.change(create(number, by: self.bob)) }
        try expectEqual(self.world.send(create(50, by: self.bob)), .driveRefused(.limitReached))
        try self.world.change(create(50, by: self.eve))
    }

    /// Shares items of the sender's drive with `ada`.
    private func share(_ numbers: Range<UInt64>, from sender: UserName) throws {
        let group = self.world.group
        let notices = numbers.map {
            ShareNotice(
                item: DriveItem(ItemNumber(rawValue: $0), in: sender.drive), recipient: ada,
                role: .editor, name: "a", isFolder: true, sharedBy: sender,
                change: VersionID(rawValue: 1))
        }
        try group.apply(notices.map { CatalogCommand(RecordShare($0)) })
    }

    @Test(arguments: [(SharesQuery.Selection.answered, 1), (.listed, 102), (.onePerDrive, 2)])
    func `a flood of shares isn't read, and hides nobody else's`(
        selection: SharesQuery.Selection, count: Int
    ) throws {
        try self.share(10..<310, from: self.bob)
        try self.share(10..<12, from: self.eve)
        let accepted = DriveItem(ItemNumber(rawValue: 10), in: self.eve.drive)
        try self.world.send(AnswerShare(accepted, by: ada, isDeclined: false))
        var query = SharesQuery(with: ada)
        query.selection = selection
        let meter = MeteredReader(over: self.world.group.store)
        meter.remainingRows = 2 * count + 1
        try expectEqual(query.answer(from: CatalogView(meter)).found?.count, count)
    }

    @Test func `a share is looked up without reading the others`() throws {
        try self.share(10..<310, from: self.bob)
        let items = [200, 400, 0].map { DriveItem(ItemNumber(rawValue: $0), in: self.bob.drive) }
        let meter = MeteredReader(over: self.world.group.store)
        meter.remainingRows = 4
        let query = ItemSharesQuery(of: items, with: ada, for: ada)
        let found = unwrap(try query.answer(from: CatalogView(meter)).found)
        expectEqual(found.shares.map(\.notice.item.number.rawValue), [200, 10])
    }

    @Test(arguments: [(99, false), (100, true)])
    func `a current share is found behind revoked ones, or the answer says that it may be missed`(
        revoked: Int, isTruncated: Bool
    ) throws {
        try self.share(10..<111, from: self.bob)
        let notices = (10..<10 + UInt64(revoked)).map {
            ShareNotice(
                item: DriveItem(ItemNumber(rawValue: $0), in: self.bob.drive), recipient: ada,
                role: nil, name: "a", isFolder: true, sharedBy: self.bob,
                change: VersionID(rawValue: 2))
        }
        try self.world.group.apply(notices.map { CatalogCommand(RecordShare($0)) })
        let whole = DriveItem(ItemNumber.none, in: self.bob.drive)
        let found = unwrap(
            try self.world.query(ItemSharesQuery(of: [whole], with: ada, for: ada)).found)
        expectEqual(found.shares.map { $0.revoked != nil }, [isTruncated])
        expectEqual(found.truncated, isTruncated ? [self.bob.drive] : [])
    }

    @Test func `a flood of shares doesn't push out another sender's notification`() throws {
        try self.share(10..<11, from: self.bob)
        try self.share(10..<112, from: self.eve)
        for notification in try self.world.group.view.queuedNotifications(limit: 200) {
            try self.world.send(RecordNotification(notification, for: ada))
        }
        let entries = unwrap(try self.world.query(InboxQuery(of: ada)).found).entries
        #expect(entries.count == Inbox.maxEntries && entries.last?.notification.actors == ["bob"])
    }
}
