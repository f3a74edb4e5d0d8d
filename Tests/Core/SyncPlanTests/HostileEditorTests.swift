@_spi(Testing) import SyncPlan
import TestSupport
import Testing

/// What another user writes costs a device a bounded amount of work.
struct HostileEditorTests {
    private static let name = String(repeating: "a", count: 255)
    private static let path = Array(repeating: Self.name, count: 60).joined(separator: "/")

    private static func rules(_ line: String, count: Int) -> SyncRules {
        SyncRules(patterns: Array(String(repeating: line + "\n", count: count).utf8))
    }

    @Test(arguments: ["*b*", "!*\(Self.name.prefix(120))b*", "**/*\(Self.name.prefix(120))b*/**"])
    func `a path that is too costly to match is left alone`(pattern: String) {
        let rules = Self.rules(pattern, count: 250)
        var budget = IgnoreRules.maxSteps / 2
        let isIgnored = rules.ignores(Self.path, isFolder: false, budget: &budget)
        #expect(isIgnored && (-2..<0).contains(budget))
        #expect(!rules.ignores("notes.txt", isFolder: false))
        var former = FormerRules()
        let before = FolderRules([]).adding(IgnoreRules(rules.patterns))
        former.add(.init(before: before, after: FolderRules([])), at: [])
        #expect(former.ignores(Self.path, isFolder: false))
    }

    @Test func `a full file of ordinary patterns stays within the budget`() {
        let rules = Self.rules("*.o\nbuild*\n**/out\n/x/**", count: 1_400)
        #expect(!rules.ignores(Self.path, isFolder: false))
    }

    @Test func `patterns match as a recursive matcher says`() {
        func words(_ symbols: [String]) -> [String] {
            (1...3).reduce(symbols) { shorter, _ in
                symbols + shorter.flatMap { word in symbols.map { word + $0 } }
            }
        }
        func matches(_ pattern: Substring, _ name: Substring) -> Bool {
            guard let first = pattern.first else { return name.isEmpty }
            guard first == "*" else {
                return first == name.first && matches(pattern.dropFirst(), name.dropFirst())
            }
            return (0...name.count).contains { matches(pattern.dropFirst(), name.dropFirst($0)) }
        }
        for pattern in words(["a", "b", "*"]) {
            let (rules, names) = (Self.rules(pattern, count: 1), words(["a", "b"]))
            #expect(
                names.filter { rules.ignores($0, isFolder: false) }
                    == names.filter { matches(pattern[...], $0[...]) })
        }
    }

    @Test func `a long chain of renames takes a few plans`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        world.edit(nil, (1...70).map { "write f\($0) \($0)" }.joined(separator: "; "))
        try world.settle()
        world.edit(nil, (1...70).map { "mv f\($0) f\($0 - 1)" }.joined(separator: "; "))
        let expected = world.server.listing()
        for _ in 0..<3 { try world.turn(world.devices[0]) }
        #expect(world.devices[0].disk.listing() == expected && world.server.listing() == expected)
    }

    @Test func `edits are sent during a pass of the feed, and overwrite nothing unseen`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.edit(nil, "write a 1; write b 2")
        try world.settle()
        world.edit(nil, "write b 200")
        world.edit(device, "write a 201; write b 202; write c 203")
        try world.stall(device, rounds: 4)
        #expect(world.server.items.values.compactMap(\.value).sorted() == [200, 201, 203])
        try world.settle()
        try world.checkConvergence()
    }

    @Test(.full) func `working during a pass of the feed loses no edit`() throws {
        for seed in 1...200 {
            let world = try ModelWorld(seed: seed, devices: 1)
            let device = world.devices[0]
            try world.explaining {
                for _ in 0..<10 { world.editRandomly(nil) }
                try world.settle()
                try world.stall(device, rounds: 12) {
                    world.editRandomly(world.chance(50) ? device : nil)
                }
                try world.settle()
                try world.checkConvergence()
            }
        }
    }

    @Test func `a placeholder's former name causes no conflict`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.edit(nil, "mkdir logs")
        try world.settle()
        device.withheld = Set(world.server.below())
        world.edit(device, "mv logs old")
        try world.settle()
        world.edit(device, "mkdir logs")
        try world.settle()
        device.withheld = []
        world.edit(nil, "rm old")
        try world.settle()
        #expect(world.server.items.values.map(\.name) == ["logs"])
    }

    @Test(arguments: ["logs", "logs/old"])
    func `an exclusion doesn't follow a placeholder that has lost its name`(path: String) throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.exclude([path], on: device)
        world.edit(nil, "mkdir logs; mkdir logs/old")
        try world.settle()
        device.withheld = Set(world.server.below())
        world.edit(nil, "mv logs leaving; mkdir logs")
        try device.follow(world.server, isComplete: true)
        device.withheld = []
        world.edit(nil, "rm leaving")
        try world.settle()
        #expect(device.trees.rules.excludedPaths == [path])
        try world.checkConvergence()
    }

    @Test func `an older git pack doesn't explain the deletion of a placeholder`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.edit(device, "mkdir objects; mkdir objects/pack; write objects/pack/pack-1.pack 1")
        world.edit(device, "write objects/loose 2")
        try world.settle()
        world.edit(device, "rm objects/loose")
        device.scan()
        for withheld in [[], world.server.items.filter { $1.name == "loose" }.map(\.key)] {
            device.withheld = Set(withheld)
            try device.follow(world.server, isComplete: true)
            #expect(device.trees.packedByGit(device.trees.openIDs) == [:])
        }
    }

    @Test func `a postponed file is planned after the others`() throws {
        let world = try ModelWorld(seed: 1, devices: 1)
        let device = world.devices[0]
        world.edit(nil, "write a 1; write b 2")
        try device.follow(world.server)
        let ids = device.trees.openIDs
        device.trees.postpone([ids[0]])
        #expect(try world.turn(device).steps.map(\.id) == [ids[1], ids[0]])
    }
}
