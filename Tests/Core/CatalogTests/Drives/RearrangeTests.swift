import Catalog
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    /// Returns the move of an item into a folder. All names but the last are new folders.
    fileprivate func change(
        _ item: String, to names: String, in folder: String = "",
        readers: ReadersCondition? = nil
    ) throws -> RearrangeItems.Change {
        RearrangeItems.Change(
            try self.number(item), to: path(names, from: try self.number(folder)), readers: readers)
    }

    fileprivate func deletion(_ item: String) throws -> RearrangeItems.Change {
        RearrangeItems.Change(try self.number(item))
    }

    /// Applies changes, and returns the refusals.
    @discardableResult
    fileprivate func rearrange(
        _ changes: [RearrangeItems.Change], by subject: Subject = Subject(ada)
    ) throws -> [UInt16: DriveRefusal] {
        let outcome = try self.send(RearrangeItems(changes, in: self.drive, by: subject))
        try DriveChecker(self.drive, in: self.group).checkSums()
        return if case .changesRefused(let refusals) = outcome { refusals } else { [:] }
    }
}

@Suite struct RearrangeTests {
    static let sample = RearrangeItems(
        [
            .init(
                ItemNumber(rawValue: 5), to: path("a/b"), precondition: .present,
                readers: .noneAdded),
            .init(ItemNumber(rawValue: 6), requiresUnshared: true),
        ], in: ada.drive, by: ada)

    static func results() throws -> [CommandResult] {
        let world = try DriveWorld()
        let item = try world.change(world.put(path("Ä/b"), createsParents: true))
        return [
            CommandResult(RearrangeItems.Outcome.itemsRearranged([item])),
            CommandResult(RearrangeItems.Outcome.changesRefused([1: .nameTaken])),
        ]
    }

    @Test func `a swap is audited with no other names, and gives each item its own revision`()
        throws
    {
        let world = try DriveWorld()
        try world.create("a/x", "b/y")
        let (a, b) = (try world.number("a"), try world.number("b"))
        let subject = Subject(ada, origin: RequestOrigin(address: "10.0.0.1", label: "laptop"))
        let changes = [
            try world.change("a", to: "b"), try world.change("b", to: "a"),
            try world.change("b/y", to: "y", in: "a"),
        ]
        try expectEqual(world.rearrange(changes, by: subject), [:])
        try expectEqual([world.number("b"), world.number("a")], [a, b])
        let revisions = try ["a", "b", "b/y"].map { try world.item(path($0))?.revision }
        expectEqual(Set(revisions).count, 3)
        let log = unwrap(try world.query(AuditQuery(of: world.drive, for: ada)).found)
        let lines = log.items.map { entry in
            [entry.name, entry.details[.previousName], entry.details[.previousFolder]]
        }
        expectEqual(Set(lines), [["a", "b", nil], ["b", "a", nil], ["y", nil, "b"]])
    }

    @Test func `a folder and its parent can change places`() throws {
        let world = try DriveWorld()
        try world.create("a/b/x", "a/y")
        let changes = [try world.change("a", to: "a", in: "a/b"), try world.change("a/b", to: "a")]
        let outcome = try world.send(RearrangeItems(changes, in: world.drive, by: ada))
        guard case .itemsRearranged(let items) = outcome else { throw DriveWorld.Refused() }
        try expectEqual(items.map(\.item), [world.item(path("a/a")), world.item(path("a"))])
        #expect(try world.item(path("a/x")) != nil && world.item(path("a/a/y")) != nil)
    }

    @Test func `new folders are shared, and take the name of the item that moves into them`() throws
    {
        let world = try DriveWorld()
        try world.create("a", "c")
        let numbers = [try world.number("a"), try world.number("c")]
        try world.rearrange([world.change("a", to: "a/x/b"), world.change("c", to: "a/c")])
        try expectEqual([world.number("a/x/b"), world.number("a/c")], numbers)
    }

    @Test func `only the changes at fault are refused, and nothing is applied`() throws {
        let world = try DriveWorld()
        try world.create("a", "b", "c", "d/e/f", "g/h", "i", "j", "k", "open/z")
        try world.share("open", with: "bob")
        let before = try DriveChecker(world.drive, in: world.group).items
        let refusals = try world.rearrange([
            .init(world.number("a"), to: path("b"), precondition: .absent),
            world.change("b", to: "a"),
            world.change("c", to: "OPEN"),
            world.change("d", to: "d", in: "d/e"),
            world.deletion("g"), world.change("i", to: "i", in: "g"),
            world.change("j", to: "j", in: "open", readers: .same),
            world.change("k", to: "new/k", in: "open", readers: .noneAdded),
            world.deletion("b"),
        ])
        expectEqual(
            refusals,
            [
                0: .changed, 2: .nameTaken, 3: .insideItself, 5: .folderGone, 6: .readersAdded,
                7: .readersAdded, 8: .changed,
            ])
        try expectEqual(DriveChecker(world.drive, in: world.group).items, before)
    }

    @Test func `readers are compared with where the destination ends up`() throws {
        let world = try DriveWorld()
        try world.create("a", "box/b", "open/z")
        try world.share("open", with: "bob")
        let changes = [
            try world.change("a", to: "a", in: "box", readers: .same),
            try world.change("box", to: "box", in: "open"),
        ]
        try expectEqual(world.rearrange(changes), [0: .readersAdded])
    }

    @Test func `the depth limit counts what stays in a moved folder`() throws {
        let world = try DriveWorld()
        let deep = Array(repeating: "d", count: CatalogLimits.itemDepth - 2).joined(separator: "/")
        try world.create("\(deep)/x", "a/b/y", "c")
        let changes = [try world.change("c", to: "e"), try world.change("a", to: "a", in: deep)]
        try expectEqual(world.rearrange(changes), [1: .tooDeep])
        try expectEqual(world.rearrange(changes + [world.change("a/b", to: "b")]), [:])
    }

    @Test func `permissions, scopes and locks are those of ordinary moves`() throws {
        let world = try DriveWorld()
        try world.create("s/a", "s/b", "s/c", "s/locked", "private/d")
        try world.share("s", with: "bob", as: .editor)
        try world.send(
            LockItem(
                .new(DriveSamples.lockToken, Lock.Options()), on: path("s/locked"), in: world.drive,
                by: ada, seconds: 60))
        let swap = [
            try world.change("s/a", to: "b", in: "s"), try world.change("s/b", to: "a", in: "s"),
        ]
        let others = [
            try world.change("s/c", to: "c", in: "private"), try world.deletion("private/d"),
            try world.deletion("s"), try world.deletion("s/locked"),
        ]
        let bob = Subject(user("bob"))
        try expectEqual(
            world.rearrange(others, by: bob),
            [0: .noSuchItem, 1: .noSuchItem, 2: .forbidden, 3: .locked])
        let viewer = Subject(ada, scope: AccessScope(.viewer))
        try expectEqual(world.rearrange(swap, by: viewer), [0: .forbidden, 1: .forbidden])
        try expectEqual(world.rearrange(swap, by: bob), [:])
    }

    /// Bob's share is older than the file's first version, which he has never been able to see.
    @Test func `history stays hidden when the folder that hid it moves above the share`() throws {
        let world = try DriveWorld()
        try world.create("s/z")
        try world.share("s", with: "bob")
        let old = try world.change(world.put(path("h/k/x"), createsParents: true)).item
        try world.create("h/k/x")
        try world.change(world.move(path("h"), to: path("s/h")))
        let changes = [
            try world.change("s/h", to: "h"), try world.change("s", to: "s", in: "s/h"),
            try world.change("s/h/k", to: "k", in: "s"),
        ]
        try expectEqual(world.rearrange(changes), [:])
        let query = ItemQuery(
            ItemPath(from: old.number), version: old.file?.head.version, in: world.drive,
            for: user("bob"))
        try expectEqual(world.query(query), .absent)
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    func `random changes end as in a model, with correct sums and change feed`(seed: UInt64) throws
    {
        let world = try DriveWorld()
        var random = SeededGenerator(seed: seed)
        var reader = ChangeReader(world)
        var applied = 0
        for round in 0..<120 {
            if round % 10 == 0 { try Self.grow(world, round: round, &random) }
            if round == 0 { try reader.readAll() }
            let before = try Model(world)
            let changes = before.randomChanges(&random)
            let expected = before.applying(changes)
            let refusals = try world.rearrange(changes)
            try #require(refusals.isEmpty == (expected != nil), "\(changes): \(refusals)")
            try #require(
                try Model(world).lines(naming: before) == (expected ?? before).lines(naming: before)
            )
            if expected != nil { applied += 1 }
            if Bool.random(using: &random) {
                try reader.readChanges(pageSize: Int.random(in: 1...5, using: &random))
            }
        }
        #expect(applied > 20)
        try DriveChecker.checkRows(of: world.group)
    }

    /// Adds files, whose folders may be new, and shares a folder.
    private static func grow(
        _ world: DriveWorld, round: Int, _ random: inout SeededGenerator
    ) throws {
        for _ in 0..<8 {
            let names = Model.names(1...4, &random)
            let size = UInt64.random(in: 1...9, using: &random)
            try world.send(world.put(ItemPath(names), size: size, createsParents: true))
        }
        let folder = ItemPath(Model.names(1...2, &random))
        let recipient = user(round % 20 == 0 ? "bob" : "cyd")
        try world.send(SetGrant(.viewer, to: recipient, on: folder, in: world.drive, by: ada))
    }
}

/// A tree as the parent and name of each item. It makes all changes, and then looks at the result.
private struct Model {
    private struct Node {
        var folder: ItemNumber
        var name: ItemName
        let isFolder: Bool
        var recipients: Set<String> = []
    }

    private var nodes: [ItemNumber: Node] = [:]

    init(_ world: DriveWorld) throws {
        var rest = [ItemNumber.root]
        while let folder = rest.popLast() {
            for item in try world.children(folder) {
                self.nodes[item.number] = Node(
                    folder: folder, name: item.name, isFolder: item.isFolder)
                if item.isFolder { rest.append(item.number) }
            }
        }
        let grants = unwrap(try world.query(GrantsQuery(on: nil, in: world.drive, for: ada)).found)
        for grant in grants.items {
            self.nodes[grant.located.item.number]?.recipients.insert(grant.recipient.text)
        }
    }

    static func names(_ count: ClosedRange<Int>, _ random: inout SeededGenerator) -> [ItemName] {
        (0..<Int.random(in: count, using: &random)).map { _ in
            name(unwrap(["a", "b", "c", "d", "A"].randomElement(using: &random)))
        }
    }

    /// Returns changes whose items often take each other's places.
    func randomChanges(_ random: inout SeededGenerator) -> [RearrangeItems.Change] {
        let all = self.nodes.keys.sorted()
        let folders = [.root] + all.filter { self.nodes[$0]?.isFolder == true }
        let items = all.shuffled(using: &random).prefix(Int.random(in: 1...5, using: &random))
        return zip(items, items.shuffled(using: &random)).map { item, other in
            let place = unwrap(self.nodes[other])
            var target = ItemPath(from: place.folder, [place.name])
            switch Int.random(in: 0..<12, using: &random) {
            case 0: return RearrangeItems.Change(item)
            case 1, 2:
                target = ItemPath(from: place.folder, target.names + Self.names(1...2, &random))
            case 3, 4:
                let folder = unwrap(folders.randomElement(using: &random))
                target = ItemPath(from: folder, Self.names(1...2, &random))
            case 5 where place.isFolder: target = ItemPath(from: other, Self.names(1...1, &random))
            default: break
            }
            let hasCondition = Int.random(in: 0..<4, using: &random) == 0
            return RearrangeItems.Change(item, to: target, readers: hasCondition ? .same : nil)
        }
    }

    /// Returns the tree after the changes, or `nil` if they must be refused.
    func applying(_ changes: [RearrangeItems.Change]) -> Model? {
        var next = self
        var created: [String: ItemNumber] = [:]
        for change in changes {
            guard let target = change.target, let name = target.names.last else {
                next.nodes[change.item] = nil
                continue
            }
            var folder = target.start
            for name in target.names.dropLast() {
                let key = "\(folder)/\(name)"
                let number = created[key] ?? ItemNumber(rawValue: 1 << 50 + UInt64(created.count))
                created[key] = number
                next.nodes[number] = Node(folder: folder, name: name, isFolder: true)
                folder = number
            }
            next.nodes[change.item]?.folder = folder
            next.nodes[change.item]?.name = name
        }
        for change in changes where change.target != nil {
            guard next.ancestors(of: change.item) != nil,
                change.readers == nil
                    || next.readers(of: change.item) == self.readers(of: change.item)
            else { return nil }
        }
        next.nodes = next.nodes.filter { next.ancestors(of: $0.key) != nil }
        let places = Set(next.nodes.values.map { "\($0.folder) \($0.name.key)" })
        return places.count == next.nodes.count ? next : nil
    }

    /// Returns each item's path, and its number if an earlier tree has it.
    func lines(naming earlier: Model) -> Set<String> {
        Set(
            self.nodes.map { number, node in
                let names = (self.ancestors(of: number) ?? []).reversed().map(\.name) + [node.name]
                return "\(names) \(earlier.nodes[number] == nil ? "new" : number.text)"
            })
    }

    /// Returns the folders between an item and the root, or `nil` if they don't lead there.
    private func ancestors(of item: ItemNumber) -> [Node]? {
        var folders: [Node] = []
        var next = self.nodes[item]?.folder
        while next != .root {
            guard let node = next.flatMap({ self.nodes[$0] }), folders.count < self.nodes.count
            else { return nil }
            folders.append(node)
            next = node.folder
        }
        return folders
    }

    private func readers(of item: ItemNumber) -> Set<String> {
        Set((self.ancestors(of: item) ?? []).flatMap(\.recipients))
    }
}
