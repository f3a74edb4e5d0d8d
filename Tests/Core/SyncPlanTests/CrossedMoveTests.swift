import Primitives
@_spi(Testing) import SyncPlan
import Testing

/// Ann takes items out of the share `s`, while another user moves them within it.
struct CrossedMoveTests {
    private func world(isShared: Bool = true) throws -> (ModelWorld, ann: ModelDevice) {
        let world = try ModelWorld(seed: 1, devices: 1)
        world.edit(nil, "mkdir s; mkdir s/d; mkdir s/e; write s/d/y 3; mkdir b")
        if isShared { world.edit(nil, "share s ben") }
        try world.settle()
        world.audience = ModelAudience(world.devices[0], world.server)
        return (world, world.devices[0])
    }

    private func files(in world: ModelWorld) throws -> [String] {
        try world.explaining {
            try world.settle()
            try world.checkConvergence()
        }
        return world.server.listing().filter { !$0.hasSuffix("/") }
    }

    @Test(
        arguments: [
            ("mv s/d s/e/d", ["b/d/y=9"]), ("mv s/d s/renamed", ["b/d/y=9"]),
            ("mv s/d/y s/y", ["b/d/y=9", "s/y=3"]), ("mv s/d/y s/y; rm s/d", ["b/d/y=9", "s/y=3"]),
            ("mv s/e s/d/e; mv s/d/y s/d/e/y", ["b/d/e/y=9"]),
        ], [false, true])
    func `her place stands, and what the other took out arrives as a separate item`(
        other: (script: String, result: [String]), isBetweenAttempts: Bool
    ) throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d; write b/d/y 9")
        if isBetweenAttempts { try world.turn(ann) }
        world.edit(nil, other.script)
        if isBetweenAttempts { try ann.restart() }
        #expect(try self.files(in: world) == other.result)
    }

    @Test func `a move that arrives just before her folder's is noticed`() throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d b/d")
        try world.turn(ann)
        try ann.follow(world.server)
        let context = Planner.Context(isWritable: true, now: Timestamp(milliseconds: 0), user: "")
        let steps = Planner(ann.trees, context).plan().steps
        #expect(steps.map(\.conditions) == [[.noNewReaders, .unchanged]])
    }

    @Test func `without a share, the other move is followed`() throws {
        let (world, ann) = try self.world(isShared: false)
        world.edit(ann, "mv s/d b/d; write b/d/y 9")
        world.edit(nil, "mv s/d/y s/y")
        #expect(try self.files(in: world) == ["s/y=9"])
    }

    @Test func `her move doesn't put back what another device has taken out of the share`() throws {
        let (world, ann) = try self.world()
        world.edit(ann, "mv s/d s/e/d")
        world.edit(nil, "mv s/d b/d; write b/d/y 9")
        #expect(try self.files(in: world) == ["b/d/y=9", "s/e/d/y=3"])
    }
}
