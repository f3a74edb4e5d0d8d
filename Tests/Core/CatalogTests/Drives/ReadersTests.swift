import Catalog
import Placement
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    func number(_ text: String) throws -> ItemNumber { unwrap(try self.item(path(text))).number }

    func create(_ files: String...) throws {
        for file in files { try self.change(self.put(path(file), createsParents: true)) }
    }

    func share(_ folder: String, with name: String, as role: DriveRole = .viewer) throws {
        try self.change(SetGrant(role, to: user(name), on: path(folder), in: self.drive, by: ada))
    }

    func link(_ item: String, as role: DriveRole = .viewer, token: UInt8 = 1) throws {
        var link = CreateShareLink(UsersTests.token(token), to: path(item), in: self.drive, by: ada)
        link.options.role = role
        try self.change(link)
    }
}

@Suite struct ReadersTests {
    /// Commands with the fields that state conditions on readers and shares.
    static var samples: [AnyCommand] {
        let move = PlannedMove(ItemNumber(rawValue: 5), into: .root)
        let content = ObjectContent(
            .inline(name: ChunkName(high: 9, low: 1), sealed: [1, 2, 3]),
            placedBy: LayoutVersion(1), sealedFor: VersionID(rawValue: 3))
        let file = PutFiles.File(
            NewFile(size: 3, etag: tag("x")), content, to: path("a"), plannedMove: move)
        let plan = FileUpload.Plan(sizeBytes: 4, partBytes: 4)
        let commands: [any Command] = [
            MoveItem(path("a"), to: path("b"), in: ada.drive, by: ada, readers: .same),
            DeleteItem(path("a"), in: ada.drive, by: ada, requiresUnshared: true),
            PutFiles([file], in: ada.drive, by: ada),
            CopyFile(path("a"), to: path("b"), in: ada.drive, by: ada, plannedMove: move),
            OpenFileUpload(plan, to: path("a"), in: ada.drive, by: ada, plannedMove: move),
            CompleteFileUpload(
                UploadID(rawValue: 7), UploadTests.table([(1, 4)]), revision: 1, etag: tag("x-1"),
                contentHash: nil, in: ada.drive, by: ada, plannedMove: move),
        ]
        return commands.map(AnyCommand.init)
    }

    private static func refusal(_ outcome: DriveOutcome) -> DriveRefusal? {
        if case .driveRefused(let refusal) = outcome { refusal } else { nil }
    }

    /// Moves `top/from/x` to `top/to/x`.
    private static func move(
        if condition: ReadersCondition, in world: DriveWorld
    ) throws -> DriveRefusal? {
        let move = MoveItem(
            path("top/from/x"), to: path("top/to/x"), in: world.drive, by: ada, readers: condition)
        return self.refusal(try world.send(move))
    }

    private static func world() throws -> DriveWorld {
        let world = try DriveWorld()
        try world.create("top/from/x", "top/to/y")
        return world
    }

    /// Each share is a folder, a recipient or `link`, and an optional `uploader`.
    private static let cases: [(shares: [String], refusal: DriveRefusal?)] = [
        ([], nil),
        (["top bob", "top link", "top/from/x cyd", "top/from/x link"], nil),
        (["top/to bob"], .readersAdded),
        (["top/to link"], .readersAdded),
        (["top/from bob"], .readersLost),
        (["top/from link"], .readersLost),
        (["top/from bob", "top/to bob"], nil),
        (["top bob", "top/to bob"], nil),
        (["top bob", "top/from bob"], nil),
        (["top/from bob", "top/to bob", "top/to cyd"], .readersAdded),
        (["top/from bob", "top/to cyd"], .readersAddedAndLost),
        (["top/from link", "top/to link"], .readersAddedAndLost),
        (["top/to bob uploader", "top/from link uploader"], nil),
        (["top bob uploader", "top/to bob"], .readersAdded),
    ]

    @Test(arguments: Self.cases.indices, ReadersCondition.allCases)
    func `a refusal says whether a move adds readers and whether it loses any`(
        index: Int, condition: ReadersCondition
    ) throws {
        let (world, (shares, refusal)) = (try Self.world(), Self.cases[index])
        for (token, share) in shares.enumerated() {
            let words = share.split(separator: " ").map(String.init)
            let role: DriveRole = words.count > 2 ? .uploader : .viewer
            if words[1] == "link" {
                try world.link(words[0], as: role, token: UInt8(token))
            } else {
                try world.share(words[0], with: words[1], as: role)
            }
        }
        let isAllowed =
            refusal == .readersLost && condition == .noneAdded
            || refusal == .readersAdded && condition == .noneLost
        try expectEqual(Self.move(if: condition, in: world), isAllowed ? nil : refusal)
    }

    @Test func `an expired grant doesn't stand in for one at the destination`() throws {
        let world = try Self.world()
        var grant = SetGrant(.viewer, to: user("bob"), on: path("top"), in: world.drive, by: ada)
        grant.expires = .value(world.group.time + .seconds(5))
        try world.change(grant)
        try world.share("top/to", with: "bob")
        world.group.pass(.seconds(6))
        try expectEqual(Self.move(if: .same, in: world), .readersAdded)
    }

    @Test(.full) func `beyond the bound, a move counts as adding and losing readers`() throws {
        let world = try DriveWorld()
        try world.create("crowd/x")
        let grants = (0..<CatalogLimits.grantsPerItem).map {
            SetGrant(.viewer, to: user("user\($0)"), on: path("crowd"), in: world.drive, by: ada)
        }
        _ = try world.group.apply(grants.map { world.group.command($0) })
        let crowd = try world.number("crowd")
        let changes = try (0..<30).map { index in
            try world.create("\(index)/x")
            return RearrangeItems.Change(
                try world.number("\(index)/x"), to: path("\(index)", from: crowd), readers: .same)
        }
        let outcome = try world.send(RearrangeItems(changes, in: world.drive, by: ada))
        guard case .changesRefused(let refusals) = outcome else { throw DriveWorld.Refused() }
        expectEqual([refusals[0], refusals[29]], [.readersAdded, .readersAddedAndLost])
    }

    @Test func `only a user who may make a move learns what it does to readers`() throws {
        let world = try DriveWorld()
        try world.create("mine/a", "seen/b", "hidden/c")
        try world.share("mine", with: "bob", as: .editor)
        try world.share("seen", with: "bob")
        try world.link("mine")
        let moves: [(item: String, folder: String, refusal: DriveRefusal?)] = [
            ("mine/a", "hidden", .noSuchItem), ("hidden/c", "mine", .noSuchItem),
            ("mine/a", "seen", .forbidden), ("seen/b", "mine", .forbidden), ("mine/a", "mine", nil),
        ]
        for (item, folder, refusal) in moves {
            let move = PlannedMove(try world.number(item), into: try world.number(folder))
            let copy = CopyFile(
                path("seen/b"), to: path("mine/a"), in: world.drive, by: user("bob"),
                plannedMove: move)
            try expectEqual(Self.refusal(world.send(copy)), refusal, "\(item) \(folder)")
        }
    }

    @Test func `a file that is moved on a condition never becomes another file's version`() throws {
        let world = try DriveWorld()
        try world.create("plan", "new.tmp")
        try world.share("plan", with: "bob")
        let source = try world.number("new.tmp")
        try world.change(world.move(path("plan"), to: path("plan~")))
        let move = MoveItem(
            path("new.tmp"), to: path("plan"), in: world.drive, by: ada, readers: .same)
        try expectEqual(world.change(move).item.number, source)
    }

    @Test func `only an item's own grants and links make it shared`() throws {
        let world = try DriveWorld()
        try world.create("a/granted", "a/linked", "a/plain")
        try world.share("a", with: "bob")
        try world.share("a/granted", with: "cyd")
        try world.link("a/linked")
        let refusals = try ["a/granted", "a/linked", "a/plain"].map { file in
            let delete = DeleteItem(path(file), in: world.drive, by: ada, requiresUnshared: true)
            return Self.refusal(try world.send(delete))
        }
        expectEqual(refusals, [.shared, .shared, nil])
    }

    @Test func `a moved folder counts as shared if anything in it or its trash is`() throws {
        let world = try DriveWorld()
        try world.create("a/in/granted", "b/in/linked", "c/linked", "d/in/plain")
        try world.share("a/in/granted", with: "cyd")
        try world.link("b/in/linked")
        try world.link("c/linked", token: 2)
        try world.change(DeleteItem(path("c/linked"), in: world.drive, by: ada))
        let refusals = try ["a", "b", "c", "d"].map { folder in
            let delete = DeleteItem(
                path(folder), in: world.drive, by: ada, isMoved: true, requiresUnshared: true)
            return Self.refusal(try world.send(delete))
        }
        expectEqual(refusals, [.shared, .shared, .shared, nil])
    }
}
