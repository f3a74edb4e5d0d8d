import OrderedStorage
import Primitives
@_spi(Testing) import SyncPlan
import Testing
import Wire

/// States that release 0.3.0 has left in the middle of a move. `s` is shared.
struct UnfinishedMoveTests {
    private let world: ModelWorld
    private var ann: ModelDevice { self.world.devices[0] }

    init() throws {
        self.world = try ModelWorld(seed: 1, devices: 1)
        self.world.edit(nil, "mkdir s; share s ben; mkdir s/d; mkdir s/e; write s/d/y 3; mkdir b")
        try self.world.settle()
    }

    private func id(_ name: String) throws -> EntryID {
        let inode = try #require(self.ann.disk.items.first { $1.name == name }?.key)
        return try #require(self.ann.trees.entry(withInode: inode)?.id)
    }

    /// Stores a row as that release did, restarts, and returns the server's files in the end.
    private func finish(storing kind: UInt8, _ id: EntryID, _ value: [UInt8]) throws -> [String] {
        let key = [kind] + withUnsafeBytes(of: id.rawValue.bigEndian) { Array($0) }
        let family = SyncTrees.storeOptions.families[0]
        var batch = WriteBatch()
        batch.put(family, key, value)
        try self.ann.trees.commit()
        try self.ann.store.write(batch, .synced)
        try self.ann.restart()
        let files = try self.finish()
        #expect(try self.ann.store.get(family, key) == nil)
        return files
    }

    private func finish() throws -> [String] {
        try self.world.explaining {
            try self.world.settle()
            try self.world.checkConvergence()
        }
        return self.world.server.listing().filter { !$0.hasSuffix("/") }
    }

    @Test(arguments: [false, true])
    func `a staged folder arrives with its edit`(isRecorded: Bool) throws {
        self.world.edit(self.ann, "mv s/d b/d; write b/d/y 9")
        self.ann.scan()
        let (id, name) = (try self.id("d"), "d (moving 4-1)")
        self.ann.trees.update(id) {
            if isRecorded {
                $0.synced?.place = Place(.root, name)
            }
        }
        self.world.edit(nil, "mv s/d d_(moving_4-1)")
        #expect(try self.finish() == ["b/d/y=9"])
        #expect(self.world.server.items.values.contains { $0.versions == [3, 9] })
    }

    @Test func `an item that was followed into the share and edited is taken back out`() throws {
        self.world.edit(nil, "mv s/d s/e/d")
        try self.world.settle()
        self.world.edit(self.ann, "write s/e/d/y 9")
        let origin = Place(try self.id("b"), "d")
        #expect(try self.finish(storing: 12, self.id("d"), origin.encoded) == ["b/d/y=9"])
    }

    @Test func `an item that left a folder just before its move is not followed`() throws {
        self.world.edit(self.ann, "mv s/d b/d")
        try self.world.settle()
        self.world.edit(nil, "mv b/d/y s/y")
        self.world.edit(self.ann, "write b/d/y 9")
        #expect(try self.finish(storing: 11, self.id("d"), []) == ["b/d/y=9", "s/y=3"])
    }
}
