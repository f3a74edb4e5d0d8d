import OrderedStorage
import Primitives
@_spi(Testing) import SyncPlan
import Testing

/// The stored state, and what the remote tree accepts.
struct SyncTreesTests {
    private let store = MemoryStore(families: SyncTrees.storeOptions.families, isLogged: true)
    private let family = SyncTrees.storeOptions.families[0]

    private func item(_ number: UInt64, in parent: UInt64, _ name: String, value: Int? = nil)
        -> RemoteNode
    {
        RemoteNode(
            parent: parent, name: name, content: value.map { Content($0) }, isExecutable: false,
            stamp: RemoteStamp(
                number: number, version: "v", change: ChangeNumber(rawValue: UInt128(parent)),
                modified: 5,
                updated: Timestamp(milliseconds: 6), updatedBy: "bob"))
    }

    private func apply(_ items: [RemoteNode], to trees: SyncTrees) -> Bool {
        var update = RemoteUpdate()
        for item in items { update.change(item) }
        return trees.apply(update)
    }

    private func steps(of id: EntryID, in trees: SyncTrees, busy: Set<EntryID> = []) -> [Step] {
        let context = Planner.Context(
            isWritable: true, now: Timestamp(milliseconds: 0), user: "", busy: busy)
        return Planner(trees, context).plan().steps.filter { $0.id == id }
    }

    /// Commits a folder `a` with a settled file `f` and an unconfirmed upload of `g`.
    private func committedTrees() throws -> SyncTrees {
        let trees = try SyncTrees(self.store)
        trees.updatePosition { ($0.number, $0.cursor, $0.restoreGeneration) = (1, "cursor", "1") }
        trees.setRules(SyncRules(patterns: Array("*.o".utf8), excludedPaths: ["b"]))
        #expect(
            self.apply([self.item(2, in: 1, "a"), self.item(3, in: 2, "f", value: 1)], to: trees))
        let file = trees.create(isFolder: false)
        for (inode, id) in zip(UInt64(7)..., trees.openIDs) {
            let stamp = LocalStamp(inode: inode, created: 1, modified: 2, changed: 3)
            let new = TreeNode(
                Place(.root, "g"), content: Content(2),
                attributes: NodeAttributes(isExecutable: true, isOwnerOnly: true, modified: 2))
            if let node = trees[id]?.remote { trees.didWriteLocal(id, node, stamp: stamp) }
            if id == file { trees.update(id) { ($0.local, $0.localStamp) = (new, stamp) } }
        }
        let context = Planner.Context(isWritable: true, now: Timestamp(milliseconds: 0), user: "")
        #expect(Planner(trees, context).plan().steps.compactMap(trees.willSend).count == 1)
        try trees.commit()
        return trees
    }

    private func rows() throws -> [KeyValue] {
        let cursor = self.store.scan(self.family, KeyRange(start: [], end: [.max]))
        var rows: [KeyValue] = []
        while let row = try cursor.next() { rows.append(row) }
        return rows
    }

    @Test func `an unsupported format version is recognized`() throws {
        _ = try self.committedTrees()
        #expect(try SyncTrees.unsupportedVersion(in: self.store) == nil)
        var batch = WriteBatch()
        batch.put(SyncTrees.storeOptions.families[0], [0], [99])
        try self.store.write(batch, .synced)
        #expect(try SyncTrees.unsupportedVersion(in: self.store) == 99)
    }

    @Test func `each side keeps its own spelling of a name`() throws {
        let trees = try SyncTrees(self.store)
        trees.updatePosition { $0.number = 1 }
        #expect(self.apply([self.item(2, in: 1, "\u{fc}")], to: trees))
        let (id, stamp) = (
            trees.openIDs[0], LocalStamp(inode: 7, created: 1, modified: 0, changed: 0)
        )
        trees.didWriteLocal(id, TreeNode(Place(.root, "u\u{308}")), stamp: stamp)
        try trees.commit()
        let entry = try #require(try SyncTrees(self.store)[id])
        #expect([entry.local, entry.remote].map { $0?.place.name.utf8.count } == [3, 2])
    }

    @Test func `a move that is undone while it is being sent is still our own`() throws {
        let trees = try self.committedTrees()
        let id = try #require(trees.entry(withNumber: 2)?.id)
        trees.update(id) { $0.local?.place.name = "c" }
        #expect(self.steps(of: id, in: trees).compactMap(trees.willSend).count == 1)
        trees.update(id) { $0.local?.place.name = "a" }
        #expect(self.steps(of: id, in: trees, busy: [id]) == [])
        try trees.commit()
        var moved = self.item(2, in: 1, "c")
        moved.stamp.change = ChangeNumber(rawValue: moved.stamp.change.rawValue + 1)
        #expect(self.apply([moved], to: trees))
        #expect(
            self.steps(of: id, in: trees).map(\.operation) == [
                .move(.remote, to: Place(.root, "a"))
            ])
    }

    @Test func `an executable bit that the server sets and clears is not sent back`() throws {
        let trees = try self.committedTrees()
        let id = try #require(trees.entry(withNumber: 3)?.id)
        var file = self.item(3, in: 2, "f", value: 1)
        for bit in [true, false] {
            file.isExecutable = bit
            file.stamp.change = ChangeNumber(rawValue: file.stamp.change.rawValue + 1)
            #expect(self.apply([file], to: trees))
            let new = NodeAttributes(isExecutable: bit, modified: 5)
            #expect(
                self.steps(of: id, in: trees).map(\.operation) == [.setAttributes(.local, to: new)])
            trees.didSetAttributes(id, new)
        }
    }

    @Test func `what a file system drops from a download is not sent back after a crash`() throws {
        let trees = try self.committedTrees()
        let id = try #require(trees.entry(withNumber: 3)?.id)
        var file = self.item(3, in: 2, "f", value: 7)
        (file.isOwnerOnly, file.stamp.modified) = (true, 11)
        #expect(self.apply([file], to: trees))
        trees.willDownload(id)
        trees.update(id) { $0.local?.content = Content(7) }
        trees.update(id) { $0.local?.attributes.modified = 10 }
        let new = NodeAttributes(isOwnerOnly: true, modified: 11)
        #expect(self.steps(of: id, in: trees).map(\.operation) == [.setAttributes(.local, to: new)])
    }

    @Test func `the record of replaced contents is bounded`() throws {
        let trees = try self.committedTrees()
        let id = try #require(trees.openIDs.first)
        let upload = try #require(self.steps(of: id, in: trees).first { $0.operation == .upload })
        for value in 3...20_000 {
            trees.update(id) { $0.synced = TreeNode(Place(.root, "g"), content: Content(value)) }
            _ = trees.willSend(upload)
        }
        trees.untrack(id)
        try trees.commit()
        #expect(try self.rows().count < 100)
    }

    @Test func `a file isn't created under a name for which a request is on its way`() throws {
        let trees = try self.committedTrees()
        let (first, second) = (trees.create(isFolder: false), trees.create(isFolder: false))
        let node = TreeNode(Place(.root, "c"), content: Content(5))
        trees.update(first) { $0.local = node }
        #expect(self.steps(of: first, in: trees).compactMap(trees.willSend).count == 1)
        trees.update(first) { $0.local?.place.name = "d" }
        trees.update(second) { $0.local = node }
        var context = Planner.Context(isWritable: true, now: Timestamp(milliseconds: 0), user: "")
        context.busy = [first]
        #expect(!Planner(trees, context).plan().steps.contains { $0.id == second })
        #expect(self.steps(of: second, in: trees).map(\.operation) == [.upload])
    }

    @Test func `a new item confirms a current attempt rather than a superseded one`() throws {
        let trees = try self.committedTrees()
        let (first, second) = (trees.create(isFolder: true), trees.create(isFolder: true))
        for (id, name) in [(first, "c"), (first, "d"), (second, "c")] {
            trees.update(id) { $0.local = TreeNode(Place(.root, name)) }
            #expect(self.steps(of: id, in: trees).compactMap(trees.willSend).count == 1)
        }
        #expect(self.apply([self.item(4, in: 1, "c"), self.item(5, in: 1, "d")], to: trees))
        #expect([4, 5].map { trees.entry(withNumber: $0)?.id } == [second, first])
    }

    @Test func `a new folder is not deleted because another entry was given its item`() throws {
        let trees = try self.committedTrees()
        let (first, second) = (trees.create(isFolder: true), trees.create(isFolder: true))
        let folder = self.item(4, in: 1, "c")
        // The user moves the first away and creates the second before either response arrives.
        var changes: [SentChange] = []
        for id in [first, second] {
            trees.update(id) { $0.local = TreeNode(Place(.root, "c")) }
            changes += self.steps(of: id, in: trees).compactMap(trees.willSend)
            if id == first { trees.update(id) { $0.local?.place.name = "d" } }
        }
        try #require(changes.count == 2)
        // The second request wins, but the feed comes first and is taken to confirm the first.
        #expect(self.apply([folder], to: trees))
        trees.didSend(second, changes[1], stamp: folder.stamp)
        #expect(self.steps(of: second, in: trees) == [])
        var moved = self.item(4, in: 1, "d")
        moved.stamp.change = ChangeNumber(rawValue: moved.stamp.change.rawValue + 1)
        #expect(self.apply([moved], to: trees))
        #expect(self.steps(of: second, in: trees).map(\.operation) == [.createFolder(.remote)])
    }

    @Test func `an unconfirmed upload is not mistaken for a file with another name`() throws {
        let trees = try self.committedTrees()
        let id = try #require(trees.entry(at: Place(.root, "g"), on: .local)?.id)
        trees.update(id) { $0.local = TreeNode(Place(.root, "h"), content: Content(3)) }
        // Another device creates `h`, with the content that was sent as `g`.
        #expect(self.apply([self.item(4, in: 1, "h", value: 2)], to: trees))
        _ = self.steps(of: id, in: trees)
        trees.didCheckHistory(id, versions: [("v", Content(2).hash)])
        #expect(self.steps(of: id, in: trees).map(\.operation) == [.download(keepsLocal: true)])
    }

    @Test func `reopening restores everything, and loads only the entries that differ`() throws {
        let (old, new) = try (self.committedTrees(), SyncTrees(self.store))
        let ids = (2...4).map { EntryID(rawValue: $0) }
        #expect(ids.compactMap { new[$0] } == ids.map { old[$0] })
        #expect(new.position == old.position && new.rules == old.rules && new.totals == old.totals)
        #expect(new.openIDs == [ids[2]])
        #expect(new.create(isFolder: true).rawValue == 5)
    }

    @Test func `a settled file is found by place, inode, number and content`() throws {
        let trees = try self.committedTrees()
        let found = [
            trees.entry(at: Place(EntryID(rawValue: 2), "F"), on: .local),
            trees.entry(withInode: 8),
            trees.entry(withNumber: 3), trees.entry(with: Content(1)),
        ]
        #expect(found.allSatisfy { $0.flatMap { trees.path(of: $0.id, on: .remote) } == "a/f" })
    }

    @Test func `deleted entries leave no rows behind`() throws {
        let trees = try self.committedTrees()
        var update = RemoteUpdate()
        update.remove(2)
        #expect(trees.apply(update))
        for child in trees.children(of: .root, on: .local) { trees.untrack(child.id) }
        try trees.commit()
        #expect(try self.rows().map(\.key) == [[0]])
    }

    @Test func `the stored format doesn't change`() throws {
        _ = try self.committedTrees()
        let bytes = try self.rows().flatMap { $0.key + $0.value }
        #expect(bytes.reduce(UInt64(0)) { $0 &* 1_000_003 &+ UInt64($1) } == 0x3e193964244ecd02)
    }

    @Test func `a truncated row is an error rather than a missing entry`() throws {
        _ = try self.committedTrees()
        for row in try self.rows() where row.key[0] <= 2 {
            for value in [row.value.dropLast(), row.value.prefix(9)] {
                try self.put(row.key, Array(value))
                #expect(throws: StoreError.self) {
                    let trees = try SyncTrees(self.store)
                    trees.walk(.root, on: .local) { _ in true }
                    try trees.commit()
                }
            }
            try self.put(row.key, row.value)
        }
    }

    private func put(_ key: [UInt8], _ value: [UInt8]) throws {
        var batch = WriteBatch()
        batch.put(self.family, key, value)
        try self.store.write(batch, .synced)
    }

    @Test func `an update that doesn't give a tree of valid names is rejected`() throws {
        _ = try self.committedTrees()
        let updates = [
            [self.item(4, in: 1, "..")], [self.item(4, in: 1, "A")],
            [self.item(4, in: 9, "orphan")],
            [self.item(4, in: 3, "in a file")], [self.item(3, in: 1, "now a folder")],
            [self.item(4, in: 2, "cycle"), self.item(2, in: 4, "a")],
        ]
        for items in updates { #expect(try !self.apply(items, to: SyncTrees(self.store))) }
    }
}
