import IORuntime
import OrderedStorage
import Primitives
import SimulatedRuntime
import Testing

private let families = [Family(index: 0, name: "rows"), Family(index: 1, name: "applied")]

private func open(_ node: SimulatedNode, _ path: String, isLogged: Bool) throws -> any OrderedStore
{
    try SimulatedStoreFactory(node).open(
        path, StoreOptions(families: families, isLogged: isLogged))
}

/// Writes one batch per number, which puts that number into both families.
private func count(
    _ store: any OrderedStore, _ numbers: ClosedRange<UInt8>, _ durability: WriteDurability
) throws {
    for number in numbers {
        var batch = WriteBatch()
        batch.put(families[0], [number], [number])
        batch.put(families[1], [], [number])
        try store.write(batch, durability)
    }
}

/// Returns the number of the last batch, and checks that all earlier ones are complete.
private func lastBatch(_ store: any OrderedStore) throws -> Int {
    let applied = try store.get(families[1], [])?.first ?? 0
    let cursor = store.scan(families[0], .all)
    var rows: [UInt8] = []
    while let pair = try cursor.next() { rows += pair.value }
    #expect(rows == (applied > 0 ? Array(1...applied) : []))
    return Int(applied)
}

struct SimulatedStoreTests {
    @Test func `buffered batches survive a kill, and a prefix survives a power cut`() throws {
        var left: Set<Int> = []
        for seed in 1...60 as ClosedRange<UInt64> {
            let node = World(seed: seed, nodes: 1)[0]
            let store = try open(node, "/raft", isLogged: true)
            try node.environment.files.syncDirectory("/")
            try count(store, 1...5, .synced)
            try count(store, 6...9, .buffered)
            node.crash()
            node.restart()
            #expect(try lastBatch(open(node, "/raft", isLogged: true)) == 9)
            node.powerCut()
            node.restart()
            left.insert(try lastBatch(open(node, "/raft", isLogged: true)))
        }
        #expect(left == [5, 6, 7, 8, 9])
    }

    @Test(arguments: 0...12)
    func `a store whose creation was interrupted survives a later power cut`(steps: Int) throws {
        for seed in 1...20 as ClosedRange<UInt64> {
            let node = World(seed: seed, nodes: 1)[0]
            node.die(.killed, afterDiskOperations: steps)
            if (try? open(node, "/raft", isLogged: true)) != nil { return }
            node.restart()
            try count(open(node, "/raft", isLogged: true), 1...5, .synced)
            try node.environment.files.syncDirectory("/")
            node.powerCut()
            node.restart()
            #expect(try lastBatch(open(node, "/raft", isLogged: true)) == 5)
        }
    }

    @Test func `a kill keeps flushed batches and a prefix of the unlogged ones`()
        throws
    {
        var left: Set<Int> = []
        for seed in 1...60 as ClosedRange<UInt64> {
            let node = World(seed: seed, nodes: 1)[0]
            let store = try open(node, "/state", isLogged: false)
            try count(store, 1...3, .unlogged)
            try store.flush()
            try count(store, 4...6, .unlogged)
            #expect(try store.getDurable(families[1], []) == [3])
            node.crash()
            node.restart()
            left.insert(try lastBatch(open(node, "/state", isLogged: false)))
        }
        #expect(left == [3, 4, 5, 6])
    }

    @Test func `a misdirected write's damage survives a kill only if the write does`() {
        var outcomes: Set<String> = []
        for seed in 1...20 as ClosedRange<UInt64> {
            let world = World(seed: seed, nodes: 1)
            let (node, reads) = (world[0], Notes())
            @Sendable func read(_ store: any OrderedStore) {
                reads.add((try? lastBatch(store)) == nil ? "bad" : "good")
            }
            for chance in [1.0, 0] {
                world.run { environment in
                    await environment.blocking(.disk) {
                        guard let store = try? open(node, "/state", isLogged: false) else { return }
                        read(store)
                        node.disk.conditions[.misdirectedWrite] = chance
                        try? count(store, 1...1, .unlogged)
                        node.disk.conditions[.misdirectedWrite] = 0
                        read(store)
                    }
                }
                node.crash()
                node.restart()
            }
            outcomes.insert(reads.lines.joined(separator: " "))
        }
        #expect(outcomes == ["good bad bad bad", "good bad good good"])
    }

    @Test func `a checkpoint can be copied to another machine file by file`() throws {
        let world = World()
        let store = try open(world[0], "/state", isLogged: false)
        try count(store, 1...200, .unlogged)
        try store.checkpoint(into: "/copy")
        let (from, to) = (world[0].environment.files, world[1].environment.files)
        try to.makeDirectory("/state")
        for name in try from.list("/copy") {
            try to.replace("/state/\(name)", with: from.contents(of: "/copy/\(name)"))
        }
        let copy = try open(world[1], "/state", isLogged: false)
        #expect(try lastBatch(copy) == 200)
    }

    @Test func `a copied checkpoint that was not synced may be torn`() throws {
        var found: Set<String> = []
        for seed in 1...60 as ClosedRange<UInt64> {
            let world = World(seed: seed, nodes: 1)
            let files = world[0].environment.files
            let store = try open(world[0], "/state", isLogged: false)
            try count(store, 1...100, .unlogged)
            try store.checkpoint(into: "/copy")
            try files.makeDirectory("/torn")
            for name in try files.list("/copy") {
                let file = try files.open("/torn/\(name)", .create)
                try file.write(try files.contents(of: "/copy/\(name)"), at: 0)
                file.close()
            }
            try files.syncDirectory("/torn")
            try files.syncDirectory("/")
            #expect(try lastBatch(open(world[0], "/torn", isLogged: false)) == 100)
            world[0].powerCut()
            world[0].restart()
            do {
                let again = try open(world[0], "/torn", isLogged: false)
                found.insert("\(try lastBatch(again))")
            } catch StoreError.corrupt { found.insert("corrupt") }
        }
        #expect(found == ["100", "corrupt"])
    }

    @Test func `a damaged checkpoint is refused`() throws {
        let node = World(nodes: 1)[0]
        let store = try open(node, "/state", isLogged: false)
        try count(store, 1...9, .unlogged)
        try store.checkpoint(into: "/copy")
        #expect(node.disk.flipRandomBit(in: "/copy/PAIRS") != nil)
        do {
            _ = try open(node, "/copy", isLogged: false)
            Issue.record("a damaged checkpoint was opened")
        } catch StoreError.corrupt {}
    }

    @Test func `the checkpoint format is stable`() throws {
        let node = World(nodes: 1)[0]
        let store = try open(node, "/s", isLogged: false)
        try count(store, 1...1, .unlogged)
        try store.checkpoint(into: "/copy")
        let bytes = try node.environment.files.contents(of: "/copy/PAIRS")
        #expect(
            Hex.encode(bytes)
                == "686673696d6b7600" + "0100" + "02000000"
                + "04000000726f7773" + "0100000000000000" + "0100000001" + "0100000001"
                + "070000006170706c696564" + "0100000000000000" + "00000000" + "0100000001"
                + "17ef538a")
    }

    @Test func `mutated checkpoints are refused and never trap`() throws {
        let node = World(nodes: 1)[0]
        let store = try open(node, "/s", isLogged: false)
        try count(store, 1...20, .unlogged)
        try store.checkpoint(into: "/copy")
        let files = node.environment.files
        let good = try files.contents(of: "/copy/PAIRS")
        var generator = SeededGenerator(seed: 5)
        for round in 0..<1000 {
            var bytes = good
            if generator.chance(0.3) { bytes.removeLast(generator.below(bytes.count)) }
            for _ in 0...generator.below(4) where !bytes.isEmpty {
                bytes[generator.below(bytes.count)] = UInt8(generator.below(256))
            }
            // Half get a valid checksum, so that the parser reaches the fields.
            if generator.chance(0.5), bytes.count > 4 {
                bytes.removeLast(4)
                var writer = ByteWriter()
                writer.writeRaw(bytes)
                writer.write(CRC32C.of(bytes))
                bytes = writer.bytes
            }
            try files.makeDirectory("/m\(round)")
            let file = try files.open("/m\(round)/PAIRS", .create)
            try file.write(bytes, at: 0)
            file.close()
            do { _ = try open(node, "/m\(round)", isLogged: false) } catch {
                guard case StoreError.corrupt = error else {
                    Issue.record("\(error)")
                    return
                }
            }
            try files.removeTree("/m\(round)")
        }
    }

    @Test func `a store opens only once, and fails permanently after a failed sync`() throws {
        let node = World(nodes: 1)[0]
        let store = try open(node, "/raft", isLogged: true)
        #expect(throws: StoreError.self) { _ = try open(node, "/raft", isLogged: true) }
        node.disk.failingSync = 0
        #expect(throws: StoreError.device("sync failed (EIO)")) {
            try count(store, 1...1, .synced)
        }
        #expect(throws: StoreError.device("a write failed (EIO)")) {
            try count(store, 1...1, .synced)
        }
    }

    @Test func `a full disk rejects puts and accepts deletes`() throws {
        let simulator = Simulator(seed: 1)
        let node = simulator.makeNode("a", host: "10.0.0.1", capacityBytes: 16_384)
        let store = try open(node, "/raft", isLogged: true)
        var batch = WriteBatch()
        batch.put(families[0], [1], [UInt8](repeating: 0, count: 10_000))
        try store.write(batch, .synced)
        #expect(throws: StoreError.full("10001 bytes do not fit")) {
            try store.write(batch, .synced)
        }
        var removal = WriteBatch()
        removal.delete(families[0], [1])
        try store.write(removal, .synced)
        try store.write(batch, .synced)
    }

    @Test func `a cached lookup sometimes misses`() throws {
        let node = World(nodes: 1)[0]
        node.disk.conditions.uncachedLookupProbability = 0.5
        let store = try open(node, "/s", isLogged: true)
        try count(store, 1...1, .synced)
        let answers = (0..<200).map { _ in store.getIfCached(families[0], [1]) }
        #expect(answers.contains(.unknown))
        #expect(answers.contains(.found([1])))
        #expect(!answers.contains(.absent))
    }
}
