import Primitives
@_spi(Testing) import SyncPlan
import TestSupport
import Testing

/// Random trees and edits. In every test, `ModelWorld` also checks that syncing terminates, and
/// that the steps of each plan succeed in any order with the same result.
struct PlannerPropertyTests {
    /// Runs `body` on synced random trees, and then checks that the copies converge without loss.
    ///
    /// - Parameter hasHiddenItems: Whether the server may have items that the devices ignore, which
    ///   bring a deleted folder back.
    private func forRandomTrees(
        _ seeds: Int, devices: Int = 2, hasHiddenItems: Bool = true, hashesAll: Bool = false,
        _ body: (ModelWorld) throws -> Void,
        finally check: (ModelWorld) throws -> Void = { _ in }
    ) throws {
        for seed in 0..<Tier.pick(seeds, long: 50 * seeds) {
            let world = try ModelWorld(seed: seed, devices: devices)
            world.hashesAll = hashesAll
            try world.explaining {
                world.edit(nil, "mkdir a; mkdir b; write a/c 1")
                for _ in 0..<seed % 10 { world.editRandomly(nil) }
                for number in hasHiddenItems ? [] : world.server.below()
                where world.devices[0].ignores(number, in: world.server) {
                    world.edit(nil, "rm \(world.server.path(of: number))")
                }
                try world.settle()
                world.performed = []
                try body(world)
                try world.settle()
                try world.checkConvergence()
                try check(world)
            }
        }
    }

    /// Interleaves the edits of `editors` with syncing that is full of faults.
    private func race(_ world: ModelWorld, editors: [ModelDevice?], also: () -> Void = {}) throws {
        func edit() { world.editRandomly(editors.randomElement(using: &world.random) ?? nil) }
        world.hasFaults = true
        world.interference = edit
        defer { world.interference = {} }
        for _ in 0..<Int.random(in: 2...16, using: &world.random) {
            for _ in 0..<Int.random(in: 0...2, using: &world.random) { edit() }
            also()
            try world.turn(world.devices.randomElement(using: &world.random) ?? world.devices[0])
        }
    }

    @Test(.full) func `edits that were made offline converge, and none is lost`() throws {
        try self.forRandomTrees(60) { world in
            for device in world.devices {
                for _ in 0..<Int.random(in: 1...5, using: &world.random) {
                    world.editRandomly(device)
                }
            }
        }
    }

    @Test(.full) func `edits converge despite races, restarts and lost responses`() throws {
        try self.forRandomTrees(60, devices: 3) { try self.race($0, editors: $0.devices + [nil]) }
    }

    @Test(.full) func `edits converge although the server withholds items for a while`() throws {
        try self.forRandomTrees(60) { world in
            try self.race(world, editors: world.devices + [nil]) {
                world.devices[0].withheld = Set(
                    world.server.below().filter { _ in world.chance(30) })
            }
            world.devices[0].withheld = []
        } finally: { world in
            #expect(!world.server.items.values.contains { $0.name.hasPrefix("withheld") })
        }
    }

    @Test(.ci) func `folders that are moved into each other converge`() throws {
        var folders = 0
        try self.forRandomTrees(30, devices: 3) { world in
            world.edit(nil, "mkdir p; mkdir q; mkdir r; mkdir p/s; write q/f 100")
            try world.settle()
            folders = world.server.items.count
            for device in world.devices {
                for _ in 0..<3 {
                    let disk = device.disk
                    let paths = disk.below().filter { "pqrs".contains(disk.items[$0]?.name ?? "") }
                        .map(disk.path).shuffled(using: &world.random)
                    world.edit(device, "mv \(paths[0]) \(paths[1])/\(paths[0].suffix(1))")
                }
            }
        } finally: { world in
            guard world.server.items.count == folders else { throw Violation("items changed") }
        }
    }

    @Test(.full) func `the only writer's folder is never changed by its agent`() throws {
        try self.forRandomTrees(60, devices: 1, hasHiddenItems: false) { world in
            try self.race(world, editors: world.devices)
        } finally: { world in
            if let step = world.performed.first(where: { $0.changedSide == .local }) {
                throw Violation("the agent ran \(step.step)")
            }
        }
    }

    @Test(.ci) func `a device that only receives sends nothing, however often it restarts`() throws
    {
        var initial: [SyncEntry] = []
        try self.forRandomTrees(20, devices: 1, hashesAll: true) { world in
            initial = world.server.below().compactMap(world.devices[0].trees.entry(withNumber:))
            try self.race(world, editors: [nil])
        } finally: { world in
            for sent in world.performed where sent.changedSide == .remote {
                // A folder that replaces a private one must become private too.
                let first = (initial + world.performed.map(\.entry)).first { $0.id == sent.step.id }
                guard sent.entry.isFolder,
                    sent.step.operation == .setAttributes(.remote, to: .init(isOwnerOnly: true)),
                    sent.entry.remoteStamp?.number != first?.remoteStamp?.number
                else { throw Violation("the agent changed the server") }
            }
        }
    }

    @Test(.ci) func `the same edits on two devices are not a conflict`() throws {
        try self.forRandomTrees(30, hasHiddenItems: false) { world in
            for _ in 0..<4 {
                let script = world.randomScript(for: world.devices[0].disk)
                for device in world.devices where script != "restore" { world.edit(device, script) }
            }
            try world.settle([world.devices[0]])
        } finally: { world in
            guard world.devices.allSatisfy({ $0.trees.conflictCopies.isEmpty }) else {
                throw Violation("there is a conflict copy")
            }
        }
    }

    @Test func `equal trees need no changes, even without a synced tree`() throws {
        try self.forRandomTrees(15, devices: 1) { world in
            let device = try ModelDevice("new")
            device.disk = world.devices[0].disk
            try world.settle([device])
            try device.restart()
            guard try world.turn(device).isIdle, device.trees.openIDs.isEmpty,
                world.performed.allSatisfy({ $0.changedSide == nil })
            else { throw Violation("there was something to do") }
        }
    }

    @Test(.full) func `a device with read-only access gets all changes and keeps its own edits`()
        throws
    {
        try self.forRandomTrees(40) { world in
            world.devices[0].isWritable = false
            try self.race(world, editors: world.devices)
        }
    }

    @Test(.full) func `selective sync loses nothing`() throws {
        try self.forRandomTrees(40) { world in
            try self.race(world, editors: world.devices + [nil]) {
                guard world.chance(30) else { return }
                let paths = ["a", "b", "a/c", "b/a"].filter { _ in world.chance(30) }
                world.exclude(paths, on: world.devices[0])
            }
        }
    }
}
