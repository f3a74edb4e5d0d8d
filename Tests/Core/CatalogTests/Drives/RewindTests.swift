import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    /// Returns the current time, and makes every later change happen after it.
    fileprivate func moment() -> Timestamp {
        defer { self.group.pass(.seconds(1)) }
        return self.group.time
    }

    fileprivate func save(_ name: String, _ sizes: UInt64...) throws {
        for size in sizes {
            try self.change(self.put(path(name), size: size, createsParents: true))
        }
    }

    fileprivate func move(_ source: String, to target: String) throws {
        try self.change(self.move(path(source), to: path(target)))
    }

    /// Returns the size of each file, and -1 for each folder, by path.
    fileprivate func snapshot(_ folder: ItemNumber = .root, withIDs: Bool = false) throws
        -> [String: Int]
    {
        var sizes: [String: Int] = [:]
        for item in try self.children(folder) {
            let name = withIDs ? "\(item.name)#\(item.number)" : "\(item.name)"
            sizes[name] = item.isFolder ? -1 : Int(item.bytes)
            guard item.isFolder else { continue }
            for (path, size) in try self.snapshot(item.number, withIDs: withIDs) {
                sizes["\(name)/\(path)"] = size
            }
        }
        return sizes
    }

    fileprivate func history(
        of folder: String = "", at time: Timestamp, for user: UserName = ada
    ) throws -> RewindHistory {
        let top = unwrap(try self.item(path(folder))).number
        var history = RewindHistory(of: top, at: time)
        var start: [HistoryPosition] = []
        repeat {
            let query = HistoryQuery(
                below: top, since: time, in: self.drive, for: user, start: start)
            let page = unwrap(try self.query(query).found)
            history.add(page)
            start = page.next
        } while !start.isEmpty
        return history
    }

    /// Rewinds a folder, with each round's steps in random order. Every step must succeed.
    @discardableResult
    fileprivate func rewind(
        _ folder: String = "", to time: Timestamp, by user: UserName = ada, seed: UInt64 = 1
    ) throws -> RewindPlan {
        let plan = RewindPlan(try self.history(of: folder, at: time, for: user))
        if plan.mayEvictHistory {
            try self.change(ExtendAllowance(for: ItemPath(), in: self.drive, by: user))
        }
        var random = SeededGenerator(seed: seed)
        for step in plan.rounds.flatMap({ $0.shuffled(using: &random) }) {
            switch step {
            case .move(let item, let target, let precondition):
                try self.change(
                    MoveItem(
                        ItemPath(from: item), to: target, in: self.drive, by: user,
                        precondition: precondition))
            case .revert(let item, let version, let precondition):
                try self.change(
                    CopyFile(
                        ItemPath(from: item), version: version, to: ItemPath(from: item),
                        in: self.drive, by: user, precondition: precondition))
            case .remove(let item, let precondition, _):
                try self.change(
                    DeleteItem(
                        ItemPath(from: item), in: self.drive, by: user, precondition: precondition))
            }
        }
        return plan
    }

    /// Tries a random change. There are few names, so they are often reused and swapped.
    fileprivate func changeAtRandom(
        _ random: inout SeededGenerator, _ items: inout [ItemNumber], size: UInt64
    ) throws {
        let item = ItemPath(from: unwrap(items.randomElement(using: &random)))
        let name = unwrap(["a", "A", "b", "c", "a~"].randomElement(using: &random))
        let target = path(name, from: unwrap(items.randomElement(using: &random)))
        let outcome: DriveOutcome
        switch Int.random(in: 0..<12, using: &random) {
        case 0, 1: outcome = try self.send(self.put(target, size: size))
        case 2: outcome = try self.send(self.put(item, size: size))
        case 3, 4: outcome = try self.send(self.makeFolder(target))
        case 5: outcome = try self.send(self.delete(item))
        case 6, 7: outcome = try self.send(self.move(item, to: path(name, from: .none)))
        default: outcome = try self.send(self.move(item, to: target, replaces: true))
        }
        if case .itemChanged(let located) = outcome, !items.contains(located.item.number) {
            items.append(located.item.number)
        }
    }
}

extension RewindPlan {
    fileprivate var lines: [String] {
        self.changes.map {
            let names = self.pastPath(of: $0.item) ?? self.path(of: $0.item) ?? []
            return "\($0.kind) \(names.map(\.description).joined(separator: "/"))"
        }
    }
}

@Suite struct RewindTests {
    @Test(arguments: [400 * 24, 8, -8])
    func `a rewind keeps what was changed earlier under a wrong clock`(hours: Int) throws {
        let world = try DriveWorld()
        try world.run(days: 1)
        try world.save("a", 1)
        try world.save("gone", 1)
        let (first, original) = (world.moment(), try world.snapshot())
        try world.save("a", 2)
        world.group.jump(.seconds(hours * 3_600))
        try world.save("a", 3)
        try world.save("new/b", 4)
        try world.move("a", to: "new/a")
        try world.change(world.delete(path("gone")))
        world.group.jump(.seconds(hours * -3_600))
        let good = world.moment()
        try world.save("new/a", 5, 6)
        try world.change(world.delete(path("new/b")))
        try world.rewind(to: good)
        try expectEqual(world.snapshot(), ["new": -1, "new/a": 3, "new/b": 4])
        try world.rewind(to: first)
        try expectEqual(world.snapshot(), original)
    }

    @Test(.full, arguments: 0..<UInt64(40))
    func `a rewind reaches any earlier state, and its undo the state before`(seed: UInt64) throws {
        let world = try DriveWorld()
        var random = SeededGenerator(seed: seed)
        var items = [ItemNumber.root, .root]
        var states: [(time: Timestamp, tree: [String: Int])] = []
        for step in 1...UInt64(150) {
            try world.changeAtRandom(&random, &items, size: step)
            if Bool.random(using: &random) { continue }
            let tree = try world.snapshot(withIDs: true)
            states.append((world.moment(), tree))
        }
        // For a minute after an editor's save, deleting its backup bypasses the trash.
        world.group.pass(.seconds(60))
        for round in 0..<UInt64(4) {
            let (time, expected) = unwrap(states.randomElement(using: &random))
            let before = try world.snapshot(withIDs: true)
            let undoTime = try world.history(at: time).lastChange
            _ = world.moment()
            let plan = try world.rewind(to: time, seed: round)
            // Moving a new file over another drops it, since it looks like an editor's save.
            let lost = plan.changes.filter { $0.kind == .purged }.map { "#\($0.item)" }
            #expect(plan.changes.allSatisfy { $0.kind == .purged || $0.kind >= .restore })
            let tree = try world.snapshot(withIDs: true)
            expectEqual(tree, expected.filter { !lost.contains(where: $0.key.hasSuffix) })
            #expect(RewindPlan(try world.history(at: time)).rounds.isEmpty)
            states.append((world.moment(), tree))
            guard round % 2 == 0 else { continue }
            try world.rewind(to: undoTime, seed: round)
            try expectEqual(world.snapshot(withIDs: true), before)
        }
    }

    @Test func `the preview names each change once, by its topmost item`() throws {
        let world = try DriveWorld()
        for name in ["docs/a", "docs/b", "old/c", "d"] { try world.save(name, 1) }
        let time = world.moment()
        try world.save("docs/a", 2)
        try world.move("docs/b", to: "docs/b.locked")
        try world.change(world.delete(path("old")))
        try world.save("new/e", 3)
        try expectEqual(
            world.rewind(to: time).lines,
            ["restore old", "move docs/b", "revert docs/a", "remove new"])
    }

    @Test func `what crossed the folder's boundary or was purged is reported and left alone`()
        throws
    {
        let world = try DriveWorld()
        for name in ["in/left", "in/gone", "in/same", "out/came"] { try world.save(name, 1) }
        let time = world.moment()
        try world.move("in/left", to: "out/left")
        let gone = try world.change(world.delete(path("in/gone"))).item.number
        try world.change(PurgeItem(gone, in: world.drive, by: ada))
        try world.save("in/new/junk", 2)
        try world.move("out/came", to: "in/new/came")
        try expectEqual(
            world.rewind("in", to: time).lines,
            [
                "purged in/gone", "movedOut in/left", "movedIn in/new/came",
                "remove in/new/junk",
            ].map { $0.replacing("in/", with: "") })
        try expectEqual(
            world.snapshot(),
            [
                "in": -1, "in/same": 1, "in/new": -1, "in/new/came": 1, "out": -1, "out/left": 1,
            ])
    }

    @Test func `files outlive their purged folder`() throws {
        let world = try DriveWorld()
        try world.save("old/a", 1)
        let time = world.moment()
        try world.change(world.makeFolder(path("new")))
        try world.move("old/a", to: "new/a")
        let old = try world.change(world.delete(path("old"))).item.number
        try world.change(PurgeItem(old, in: world.drive, by: ada))
        try expectEqual(world.rewind(to: time).lines, ["purged old", "movedIn new/a"])
        try expectEqual(world.snapshot(), ["new": -1, "new/a": 1])
    }

    @Test func `an item from elsewhere gives up a name that is needed`() throws {
        let world = try DriveWorld()
        try world.save("in/a", 1)
        try world.save("a", 2)
        let time = world.moment()
        try world.change(world.delete(path("in/a")))
        try world.move("a", to: "in/a")
        let stranger = unwrap(try world.item(path("in/a"))).number
        try world.rewind("in", to: time)
        try expectEqual(world.snapshot(), ["in": -1, "in/a": 1, "in/Conflict \(stranger) - a": 2])
    }

    @Test func `an evicted version is replaced by the closest earlier one`() throws {
        let world = try DriveWorld(quotaBytes: 100)
        try world.save("a", 10)
        world.group.pass(.seconds(86_400))
        try world.group.open(client)
        try world.save("a", 11)
        try world.save("b", 12)
        let time = world.moment()
        try world.save("b", 13)
        try world.save("a", 30)
        _ = world.moment()
        try world.save("a", 30, 30, 30, 30)
        let plan = try world.rewind(to: time)
        expectEqual(plan.lines, ["versionMissing b", "olderVersion a"])
        #expect(plan.mayEvictHistory)
        try expectEqual(world.snapshot(), ["a": 10, "b": 13])
    }

    @Test func `a rewind evicts no version that it needs`() throws {
        let world = try DriveWorld(quotaBytes: 100)
        let names = ["a", "b", "c", "d"]
        for name in names { try world.save(name, 20) }
        let time = world.moment()
        for name in names { try world.save(name, 25) }
        try world.rewind(to: time)
        try expectEqual(world.snapshot(), ["a": 20, "b": 20, "c": 20, "d": 20])
    }

    @Test func `history from before a folder came into view stays hidden`() throws {
        let world = try DriveWorld()
        try world.save("private/a", 1)
        try world.save("private/secret", 1)
        try world.change(world.makeFolder(path("shared")))
        try world.change(
            SetGrant(.editor, to: user("bob"), on: path("shared"), in: world.drive, by: ada))
        let time = world.moment()
        try world.change(world.delete(path("private/secret")))
        _ = world.moment()
        try world.move("private", to: "shared/private")
        let hidden = try world.history(of: "shared", at: time, for: user("bob"))
        expectEqual(RewindPlan(hidden).lines, ["movedIn private"])
        expectEqual(hidden.count, 1)
    }

    @Test(.ci) func `the activity has every visible overwrite, across pages and in bounded memory`()
        throws
    {
        let world = try DriveWorld()
        let start = world.moment()
        try world.save("private/a", 1)
        _ = world.moment()
        for _ in 0..<1_100 { try world.save("private/a", 2) }
        _ = world.moment()
        let shared = try world.change(world.makeFolder(path("shared"))).item.number
        try world.change(
            SetGrant(.editor, to: user("bob"), on: path("shared"), in: world.drive, by: ada))
        try world.move("private", to: "shared/private")
        _ = world.moment()
        try world.save("shared/private/a", 3)
        func counts(for user: UserName, maxIntervals: Int = 5_000) throws -> [UInt64] {
            var (activity, next) = (RewindActivity(maxIntervals: maxIntervals), [HistoryPosition]())
            repeat {
                var query = HistoryQuery(
                    below: shared, since: start, in: world.drive, for: user, start: next)
                query.listsEvents = true
                let page = unwrap(try world.query(query).found)
                activity.add(page, after: start)
                next = page.next
            } while !next.isEmpty
            return activity.bursts.map(\.count)
        }
        try expectEqual(counts(for: ada), [2, 1_100, 1])
        try expectEqual(counts(for: user("bob")).reduce(0, +), 3)
        try expectEqual(counts(for: ada, maxIntervals: 1), [1_103])
    }

    @Test(.ci) func `a history of several pages is complete`() throws {
        let world = try DriveWorld()
        try world.save("a/b/keep", 1)
        let (time, before) = (world.moment(), try world.snapshot())
        for index in 0..<CatalogLimits.listPage + 5 { try world.save("a/b/\(index)", 1) }
        try world.move("a/b/keep", to: "z")
        try world.rewind(to: time)
        try expectEqual(world.snapshot(), before)
    }
}
