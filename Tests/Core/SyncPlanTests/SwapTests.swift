import Primitives
@_spi(Testing) import SyncPlan
import TestSupport
import Testing

/// Contents that move between files. The agent sees a swap as an edit of each file.
struct SwapTests {
    @Test(.full) func `no content is lost however two devices swap the same files`() throws {
        for seed in 0..<Tier.pick(60, long: 3_000) {
            let world = try ModelWorld(seed: seed)
            let names = ["a", "b", "c"].prefix(2 + seed % 2)
            try world.explaining {
                for (value, name) in zip(1..., names) { world.edit(nil, "write \(name) \(value)") }
                try world.settle()
                world.hasFaults = seed % 3 == 0
                for _ in 0..<30 {
                    let device = world.devices[world.chance(50) ? 0 : 1]
                    if world.chance(35) {
                        let pair = names.shuffled(using: &world.random)
                        let values = pair.map { name in
                            device.disk.items.values.first { $0.name == name }?.value ?? 0
                        }
                        world.edit(
                            device, "write \(pair[0]) \(values[1]); write \(pair[1]) \(values[0])")
                    }
                    try world.turn(device) { _ in world.chance(30) }
                }
                try world.settle()
                try world.checkConvergence()
                let values = Set(world.server.items.values.compactMap(\.value))
                guard values.count == names.count else { throw Violation("a content is lost") }
            }
        }
    }

    @Test func `edits of two duplicates, or after a swap, are no conflict`() throws {
        let world = try ModelWorld(seed: 1)
        world.edit(nil, "write a 1; write b 2; write c 3; write d 3")
        try world.settle()
        world.edit(world.devices[0], "write a 2; write b 1")
        try world.settle()
        world.edit(world.devices[0], "write c 4")
        world.edit(nil, "write a 5; write d 6")
        try world.settle()
        #expect(world.server.listing() == ["a=5", "b=1", "c=4", "d=6"])
    }

    @Test func `touching one duplicate and editing the other is no conflict`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        world.edit(nil, "write a 1; write b 1")
        try world.settle()
        world.edit(world.devices[0], "write a 2; touch b")
        world.edit(nil, "write b 3")
        try world.settle()
        #expect(world.server.listing() == ["a=2", "b=3"])
    }

    @Test func `an edit after an unrecorded download conflicts with the earlier content`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.hashesAll = true
        world.edit(nil, "write a 1")
        try world.settle()
        world.edit(nil, "write a 2")
        try world.turn(device)
        try device.restart()
        world.edit(device, "write a 3")
        world.edit(nil, "write a 1")
        try world.turn(device)
        // The first attempt to resolve the conflict fails.
        for id in device.trees.openIDs { device.trees.willDownload(id) }
        try world.settle()
        #expect(world.server.items.values.compactMap(\.value).sorted() == [1, 3])
    }

    @Test func `a swap that was downloaded just before a crash is not the user's`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.hashesAll = true
        world.edit(nil, "write a 1; write b 2")
        try world.settle()
        world.edit(nil, "write a 2; write b 1")
        try world.turn(device)
        try device.restart()
        world.edit(nil, "write b 3")
        try world.settle()
        #expect(world.server.listing() == ["a=2", "b=3"])
    }
}
