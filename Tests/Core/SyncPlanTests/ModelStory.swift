import Primitives
@_spi(Testing) import SyncPlan

/// What users and agents do in a `ModelWorld`, as a list from which any event can be dropped.
struct ModelStory: CustomStringConvertible {
    enum Event {
        /// A script on a device, or else on the server.
        case edit(device: Int?, String)
        /// A plan and its steps. The seed chooses their order and the faults.
        case turn(device: Int, seed: UInt64, hasFaults: Bool)
        case answer(device: Int, Question.Answer)
        case exclude(device: Int, [String])
        case settle
    }

    enum Kind: CaseIterable {
        /// Everybody edits.
        case anarchy
        /// One user edits, and the readers of the shares check what they get.
        case oneWriter
        /// Likewise, while a member changes the only share.
        case member
        /// One user only renames files, each of which has a link.
        case album
    }

    private static let files =
        "mkdir p; mkdir q; mkdir r; mkdir p/d; mkdir p/d/c; mkdir r/e; write p/d/x 91; "
        + "write p/d/c/y 92; write q/z 93; write r/e/w 94; write r/v 95"

    private let kind: Kind
    private let birthTimes: [Bool]
    private let isServerOld: Bool
    private let setUp: String
    private(set) var events: [Event] = []

    /// Makes up a story while it runs it. Returns it with what went wrong, if anything did.
    static func run(seed: UInt64) throws -> (story: ModelStory, violation: Violation?) {
        var random = SeededGenerator(seed: StableHash.mix(seed))
        var story = ModelStory(&random)
        let world = try story.world()
        do {
            for _ in 0..<3 + random.below(25) {
                story.events.append(story.nextEvent(in: world, &random))
                try story.play(story.events[story.events.count - 1], in: world)
            }
            try story.finish(world)
        } catch let violation as Violation { return (story, violation) }
        return (story, nil)
    }

    private init(_ random: inout SeededGenerator) {
        let kind =
            random.pick([.anarchy, .anarchy, .oneWriter, .oneWriter] + Kind.allCases) ?? .anarchy
        self.kind = kind
        // Without birth times, a folder that takes a share's name is that share.
        let knowsFolders = kind == .oneWriter || kind == .member
        self.birthTimes = (0..<1 + random.below(kind == .anarchy ? 3 : 1)).map { _ in
            knowsFolders || random.chance(kind == .album ? 0.3 : 0.75)
        }
        self.isServerOld = random.chance(0.15)
        let shares = ["p ben", "q cat", "q ben", "p/d dan", "r/e eve", "p/d/x link", "r/v link"]
        let chosen = kind == .member ? ["p ben"] : shares.filter { _ in random.chance(0.35) }
        self.setUp = ([Self.files] + chosen.map { "share \($0)" }).joined(separator: "; ")
    }

    private func world() throws -> ModelWorld {
        let world = try ModelWorld(seed: 1, devices: self.birthTimes.count)
        for (device, flag) in zip(world.devices, self.birthTimes) { device.hasBirthTimes = flag }
        world.isServerOld = self.isServerOld
        world.edit(nil, self.setUp)
        try world.settle()
        if [.oneWriter, .member].contains(self.kind) {
            world.audience = ModelAudience(world.devices[0], world.server)
        }
        return world
    }

    private func nextEvent(in world: ModelWorld, _ random: inout SeededGenerator) -> Event {
        let device = random.below(world.devices.count)
        // A scan between two renames would show which is which.
        let editShare = self.kind == .album ? 0.85 : 0.55
        guard !random.chance(editShare) else {
            world.random = SeededGenerator(seed: random.next())
            let onServer = [.anarchy, .member].contains(self.kind) && random.chance(0.3)
            let tree = onServer ? world.server : world.devices[device].disk
            let script =
                self.kind == .album || (self.kind == .member && onServer)
                ? self.restrictedScript(for: tree, &random) : world.randomScript(for: tree)
            return .edit(device: onServer ? nil : device, script)
        }
        switch random.below(20) {
        case _ where self.kind == .album: return .settle
        case 0, 1: return .answer(device: device, random.chance(0.7) ? .confirm : .restore)
        case 2 where self.kind != .member:
            return .exclude(
                device: device, ["p/d/c", "r/e", "q"].filter { _ in random.chance(0.3) })
        case 3: return .settle
        default: return .turn(device: device, seed: random.next(), hasFaults: random.chance(0.6))
        }
    }

    /// Returns renames of an album's files, or a member's change within the share.
    private func restrictedScript(for tree: ModelTree, _ random: inout SeededGenerator) -> String {
        let share = tree.items.first { !$1.readers.isEmpty }?.key
        let numbers = self.kind == .album ? tree.below() : share.map { tree.below($0) } ?? []
        func pick(_ numbers: [UInt64]) -> String {
            String(
                (random.pick(numbers).map(tree.path) ?? "none/none").map { $0 == " " ? "_" : $0 })
        }
        let (files, folders) = (
            numbers.filter { tree.items[$0]?.isFolder == false },
            numbers.filter { tree.items[$0]?.isFolder == true }
        )
        let (file, other, item) = (pick(files), pick(files), pick(numbers))
        let new =
            pick(folders + (self.kind == .album ? [] : [share ?? 0]))
            + "/\(random.pick(["a", "d", "x"]) ?? "")"
        let scripts =
            self.kind == .album
            ? [
                "mv \(file) \(new); mv \(other) \(file)",
                "mv \(file) t; mv \(other) \(file); mv t \(other)",
            ]
            : ["rm \(item)", "mkdir \(new)", "write \(new) 5", "write \(file) 6"]
                + repeatElement("mv \(item) \(new)", count: 8)
        return random.pick(scripts) ?? ""
    }

    private func play(_ event: Event, in world: ModelWorld) throws {
        switch event {
        case .edit(let device, let script): world.edit(device.map { world.devices[$0] }, script)
        case .turn(let device, let seed, let hasFaults):
            world.random = SeededGenerator(seed: seed)
            (world.hasFaults, world.confirmsAll) = (hasFaults, false)
            try world.turn(world.devices[device])
        case .answer(let device, let answer): world.answer(answer, on: world.devices[device])
        case .exclude(let device, let paths): world.exclude(paths, on: world.devices[device])
        case .settle: try self.settle(world)
        }
    }

    private func settle(_ world: ModelWorld) throws {
        world.random = SeededGenerator(seed: 1)
        try world.settle()
    }

    private func finish(_ world: ModelWorld) throws {
        try self.settle(world)
        try world.checkConvergence()
        guard self.kind == .album,
            let item = world.server.items.values.first(where: { $0.versions.count > 1 })
        else { return }
        throw Violation("a link serves another file: \(item.name) has had \(item.versions)")
    }

    // MARK: Shrinking

    /// Plays the story again, and returns what went wrong, with each step of the agents.
    func replay() throws -> Violation? {
        let world = try self.world()
        do {
            try world.explaining {
                for event in self.events { try self.play(event, in: world) }
                try self.finish(world)
            }
        } catch let violation as Violation { return violation }
        return nil
    }

    /// Drops events, commands and faults for as long as `fails` still holds.
    func shrunk(while fails: (ModelStory) throws -> Bool) throws -> ModelStory {
        var story = self
        var index = 0
        var hasShrunk = false
        while index < story.events.count || exchange(&hasShrunk, with: false) {
            if index >= story.events.count { index = 0 }
            guard let smaller = try story.variants(at: index).first(where: fails) else {
                index += 1
                continue
            }
            (story, hasShrunk) = (smaller, true)
        }
        return story
    }

    private func variants(at index: Int) -> [ModelStory] {
        guard index < self.events.count else { return [] }
        var replacements: [[Event]] = [[]]
        switch self.events[index] {
        case .edit(let device, let script) where script.contains(";"):
            let commands = script.split(separator: "; ")
            replacements += commands.indices.map { dropped in
                let rest = commands.indices.filter { $0 != dropped }.map { commands[$0] }
                return [.edit(device: device, rest.joined(separator: "; "))]
            }
        case .turn(let device, let seed, true):
            replacements.append([.turn(device: device, seed: seed, hasFaults: false)])
        default: break
        }
        return replacements.map { events in
            var story = self
            story.events.replaceSubrange(index...index, with: events)
            return story
        }
    }

    var description: String {
        let names = ["ann", "bob", "cat"]
        let lines = self.events.map { event in
            switch event {
            case .edit(let device, let script): "\(device.map { names[$0] } ?? "server")$ \(script)"
            case .turn(let device, _, let hasFaults):
                "\(names[device]) makes one plan\(hasFaults ? ", with faults" : "")"
            case .answer(let device, let answer): "\(names[device]) answers \(answer)"
            case .exclude(let device, let paths): "\(names[device]) excludes \(paths)"
            case .settle: "all sync"
            }
        }
        let server = self.isServerOld ? "unconfirmed upgrade" : "current"
        return
            (["birth times: \(self.birthTimes), server: \(server)", "server$ \(self.setUp)"] + lines)
            .joined(separator: "\n")
    }
}

extension Violation {
    /// What stays the same while a story is shrunk.
    var kind: Substring { self.description.prefix { $0.isLetter || $0 == " " } }
}

extension SeededGenerator {
    fileprivate mutating func below(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &self) }
    fileprivate mutating func chance(_ share: Double) -> Bool {
        Double.random(in: 0..<1, using: &self) < share
    }
    fileprivate mutating func pick<Element>(_ all: [Element]) -> Element? {
        all.randomElement(using: &self)
    }
}
