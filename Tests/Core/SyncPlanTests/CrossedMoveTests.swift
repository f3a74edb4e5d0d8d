import Primitives
@_spi(Testing) import SyncPlan
import TestSupport
import Testing

/// Ann takes items out of the share `s`, while another user changes them within it.
struct CrossedMoveTests {
    private func world(seed: Int = 1) throws -> (ModelWorld, ann: ModelDevice) {
        let world = try ModelWorld(seed: seed, devices: 1)
        world.edit(nil, "mkdir s; mkdir s/d; mkdir s/e; write s/d/y 3; mkdir b; write b/x 4")
        try world.settle()
        world.performed = []
        return (world, world.devices[0])
    }

    private func shared(in tree: ModelTree) -> Set<Int> {
        let numbers = tree.find("s", in: ModelTree.root).map { tree.below($0) } ?? []
        return Set(numbers.compactMap { tree.items[$0]?.value })
    }

    private func id(_ name: String, on device: ModelDevice) throws -> EntryID {
        let inode = try #require(device.disk.items.first { $1.name == name }?.key)
        return try #require(device.trees.entry(withInode: inode)?.id)
    }

    /// Syncs, and checks that the content 9 never gets into the share.
    private func finish(_ world: ModelWorld, at path: String = "b/d/y") throws {
        for _ in 0..<12 {
            try #require(!self.shared(in: world.server).contains(9))
            try world.turn(world.devices[0])
        }
        try world.checkConvergence()
        #expect(world.server.listing().contains("\(path)=9"))
    }

    /// Has the other user take `y` out of `d` just before Ann's move of `d` arrives.
    private func race(_ world: ModelWorld, _ ann: ModelDevice) throws {
        world.edit(ann, "mv s/d b/d")
        let before = world.server
        try world.turn(ann)
        world.server = before
        world.edit(nil, "mv s/d/y s/y; mv s/d b/d")
    }

    @Test(arguments: [false, true])
    func `a crash before the next plan doesn't forget the folder's move`(hasReadFeed: Bool) throws {
        let (world, ann) = try self.world()
        try self.race(world, ann)
        world.edit(ann, "write b/d/y 9")
        if hasReadFeed { try ann.follow(world.server) }
        try ann.trees.commit()
        try ann.restart()
        try self.finish(world)
    }

    @Test func `an edit stays out if it is made before the file has been moved back`() throws {
        let (world, ann) = try self.world()
        try self.race(world, ann)
        for _ in 0..<2 { try world.turn(ann, holding: { _ in true }) }
        world.edit(ann, "write b/d/y 9")
        try self.finish(world)
    }

    @Test(arguments: ["mv s/d s/e/d", "mv s/d/y s/y", "mv s/d/y s/y; rm s/d"])
    func `an edit stays out if the scan has yet to reach it`(other: String) throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d")
        ann.scan()
        world.edit(ann, "write b/d/y 9")
        world.edit(nil, other)
        for _ in 0..<2 { try world.turn(ann, hasScannedAll: false) }
        try self.finish(world)
    }

    @Test func `an edit stays out if its folder is renamed while it is busy`() throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d; write b/d/y 9")
        world.edit(nil, "mv s/d s/renamed")
        for _ in 0..<3 { try world.turn(ann, busy: [self.id("d", on: ann)]) }
        try self.finish(world)
    }

    @Test func `an edit stays out if its folder is moved to where it was staged`() throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d; write b/d/y 9")
        let before = world.server
        for _ in 0..<2 { try world.turn(ann) }
        let staging = try #require(world.performed.last { $0.changedSide == .remote })
        world.server = before
        world.edit(nil, "mv s/d/y s/y")
        try #require(staging.perform(disk: &ann.disk, server: &world.server) != nil)
        world.edit(ann, "mv b/d d")
        try self.finish(world, at: "d/y")
    }

    @Test func `an edit doesn't pass through the share on the disk`() throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d; write b/d/y 9")
        world.edit(nil, "mv s/e s/d/e; mv s/d/y s/d/e/y")
        try world.turn(ann)
        #expect(!self.shared(in: ann.disk).contains(9))
        try self.finish(world)
    }

    /// Has Ann's agent follow the other user's move, up to the rename on the disk. It can't tell an
    /// edit that comes next from one that was saved just before that rename.
    private func follow(_ other: String) throws -> (ModelWorld, ann: ModelDevice) {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d")
        world.edit(nil, other)
        for _ in 0..<4 where !self.shared(in: ann.disk).contains(3) { try world.turn(ann) }
        try #require(self.shared(in: ann.disk).contains(3))
        return (world, ann)
    }

    @Test(arguments: [("mv s/d s/e/d", "s/e/d/y"), ("mv s/d/y s/y", "s/y")], [false, true])
    func `an edit that races with the move on the disk is taken back out`(
        other: (script: String, path: String), crashes: Bool
    ) throws {
        let (world, ann) = try self.follow(other.script)
        world.edit(ann, "write \(other.path) 9")
        if crashes { try ann.restart() }
        for _ in 0..<2 { try world.turn(ann, hasScannedAll: false) }
        try self.finish(world)
    }

    @Test func `an edit returns through all the folders that the agent has moved`() throws {
        let (world, ann) = try self.world()
        world.edit(nil, "mkdir s/c; mv s/d s/c/d")
        try world.settle()
        world.edit(ann, "mv s/c b/c")
        world.edit(nil, "mv s/c/d/y s/y; mv s/c/d s/d; mv s/c s/e/c")
        for _ in 0..<4 where !self.shared(in: ann.disk).contains(3) { try world.turn(ann) }
        world.edit(ann, "write s/y 9")
        try self.finish(world, at: "b/c/d/y")
    }

    @Test func `an edit stays out if its file is moved again before it has returned`() throws {
        let (world, ann) = try self.follow("mv s/d s/e/d")
        world.edit(ann, "write s/e/d/y 9")
        try ann.restart()
        world.edit(nil, "mv s/e/d s/d")
        try self.finish(world)
    }

    @Test func `an item whose origin is gone returns to the top folder`() throws {
        let (world, ann) = try self.follow("mv s/d s/e/d")
        world.edit(ann, "write s/e/d/y 9; rm b")
        try self.finish(world, at: "d/y")
    }

    @Test func `an item that returns leaves a new one at its origin alone`() throws {
        let (world, ann) = try self.follow("mv s/d s/e/d")
        world.edit(ann, "write s/e/d/y 9; write b/d 8")
        try world.settle()
        try world.checkConvergence()
        #expect(world.server.listing().contains("b/d=8"))
        #expect(world.server.listing().contains { $0.hasPrefix("b/") && $0.hasSuffix("/y=9") })
    }

    @Test(arguments: [("mv s/d s/e/d", "s/e/d/y", "d"), ("mv s/d/y s/y", "s/y", "s")])
    func `an edit that the next scan can't read is taken back out too`(
        script: String, path: String, folder: String
    ) throws {
        let (world, ann) = try self.follow(script)
        ann.trees.unreadable = [try self.id(folder, on: ann)]
        for _ in 0..<2 { try world.turn(ann) }
        ann.trees.unreadable = []
        world.edit(ann, "write \(path) 9")
        try self.finish(world)
    }

    @Test func `a name that looks temporary doesn't make an item return again and again`() throws {
        let (world, ann) = try self.world()
        world.edit(nil, "mkdir s/d/c")
        try world.settle()
        let name = "c_(moving_\(try self.id("c", on: ann).rawValue)-1)"
        world.edit(nil, "mv s/d/c s/d/\(name)")
        try world.settle()
        world.edit(ann, "mv s/d b/d")
        world.edit(nil, "mv s/d/\(name) s/e/c")
        ann.scan()
        try world.turn(ann, hasScannedAll: false)
        world.edit(ann, "write b/d/\(name)/z 9")
        try world.settle()
        try world.checkConvergence()
        #expect(world.server.listing().contains { $0.hasPrefix("b/") && $0.hasSuffix("/z=9") })
    }

    @Test func `an edit after the next scan belongs to the share`() throws {
        let (world, ann) = try self.follow("mv s/d s/e/d")
        try world.settle()
        world.edit(ann, "write s/e/d/y 9")
        try world.settle()
        #expect(world.server.listing().contains("s/e/d/y=9"))
    }

    /// Returns a random change that stays within the share.
    private func otherScript(in world: ModelWorld) -> String {
        let tree = world.server
        let numbers = tree.find("s", in: ModelTree.root).map { [$0] + tree.below($0) } ?? []
        func pick(_ numbers: [UInt64]) -> String {
            let path = numbers.randomElement(using: &world.random).map(tree.path) ?? "s/d"
            return String(path.map { $0 == " " ? "_" : $0 })
        }
        let item = pick(Array(numbers.dropFirst()))
        let folder = pick(numbers.filter { tree.items[$0]?.isFolder == true })
        let new = "\(folder)/\(["a", "d", "e", "y"].randomElement(using: &world.random) ?? "")"
        let others = ["rm \(item)", "mkdir \(new)", "write \(new) 5", "write \(item) 6"]
        return world.chance(75)
            ? "mv \(item) \(new)" : others.randomElement(using: &world.random) ?? ""
    }

    @Test(.ci) func `whatever another user does in a share, it gets only what Ann put there`()
        throws
    {
        for seed in 0..<Tier.pick(60, long: 3_000) {
            let (world, ann) = try self.world(seed: seed)
            try world.explaining { try self.editAtRandom(world, ann) }
        }
    }

    private func editAtRandom(_ world: ModelWorld, _ ann: ModelDevice) throws {
        world.edit(nil, "mkdir s/d/c; write s/d/c/z 7; write s/e/w 8")
        try world.settle()
        let share = ann.disk.find("s", in: ModelTree.root)
        var (allowed, lastValue) = (Set<Int>(), 1_000)
        func edit() {
            var (script, disk) = (world.randomScript(for: ann.disk), ann.disk)
            if world.chance(50) {
                let path = ["s/d", "s/e", "s/d/c", "s/d/y"].randomElement(using: &world.random)
                let part = ["", "/y", "/z", "/c/z", "/w"].randomElement(using: &world.random)
                let folder = world.chance(50) ? "b/d" : "b/e"
                lastValue += 1
                script = "mv \(path ?? "") \(folder); write \(folder)\(part ?? "") \(lastValue)"
            }
            disk.run(script, at: Timestamp(milliseconds: 0))
            guard disk.items[share ?? 0]?.name == "s", disk.find("s", in: ModelTree.root) == share
            else { return }
            // What the agent has moved into the share on the disk doesn't count.
            allowed.formUnion(self.shared(in: disk).subtracting(self.shared(in: ann.disk)))
            world.edit(ann, script)
            if ann.hasScanned { ann.scan() }
        }
        world.interference = { [unowned world] in world.edit(nil, self.otherScript(in: world)) }
        for turn in 0..<24 {
            world.hasFaults = turn < 8
            for _ in 0..<(turn == 0 ? 5 : turn < 8 && world.chance(50) ? 1 : 0) {
                edit()
                if world.chance(50) { world.interference() }
            }
            try world.turn(ann)
            let shown = self.shared(in: world.server).subtracting(allowed)
            if let value = shown.first(where: { $0.magnitude >= 100 }) {
                throw Violation("the share has \(value)")
            }
        }
        try world.settle()
        try world.checkConvergence()
    }
}
