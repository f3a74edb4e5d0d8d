import ChunkProtocol
import Placement
import Primitives
import Testing

@Suite struct ChunkWriteTests {
    private func nodes(_ ids: UInt32...) -> [NodeID] { ids.map { NodeID($0) } }

    private func write(homes: [NodeID], spares: [NodeID]) -> ChunkWrite {
        var write = ChunkWrite(WriteSet(nodes: homes), homes: homes)
        write.offer(spares: spares)
        return write
    }

    @Test func `a stand-in for a home that is known to be down is used from the start`() {
        let set = WriteSet(nodes: nodes(1, 2, 4))
        var write = ChunkWrite(set, homes: nodes(1, 2, 3))
        #expect(write.start() == nodes(1, 2, 4))
        for node in nodes(1, 2, 4) { _ = write.stored(by: node) }
        #expect(write.outcome == .durable(holders: nodes(1, 2, 4), standIns: nodes(4)))
    }

    @Test func `three homes make the chunk durable without stand-ins`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(4, 5))
        #expect(write.start() == nodes(1, 2, 3))
        #expect(write.stored(by: NodeID(2)) == [])
        #expect(write.stored(by: NodeID(1)) == [])
        #expect(write.outcome == .undecided)
        #expect(write.stored(by: NodeID(3)) == [])
        #expect(write.outcome == .durable(holders: nodes(1, 2, 3), standIns: []))
    }

    @Test
    func `a home that refuses is replaced by the next node in handoff order`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(5, 4))
        _ = write.start()
        #expect(write.failed(NodeID(1)) == nodes(5))
        _ = write.stored(by: NodeID(2))
        _ = write.stored(by: NodeID(3))
        _ = write.stored(by: NodeID(5))
        #expect(write.outcome == .durable(holders: nodes(2, 3, 5), standIns: nodes(5)))
    }

    @Test func `a node that answers twice is counted once`() {
        var write = write(homes: nodes(1, 2, 3), spares: [])
        _ = write.start()
        _ = write.stored(by: NodeID(1))
        _ = write.stored(by: NodeID(1))
        _ = write.stored(by: NodeID(2))
        #expect(write.outcome == .undecided)
    }

    @Test func `a node that was never asked is not counted`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(4))
        _ = write.start()
        _ = write.stored(by: NodeID(1))
        _ = write.stored(by: NodeID(2))
        _ = write.stored(by: NodeID(4))
        #expect(write.outcome == .undecided)
    }

    @Test func `a slow home that then fails is replaced only once`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(4, 5))
        _ = write.start()
        #expect(write.markLate(NodeID(1)) == nodes(4))
        #expect(write.markLate(NodeID(1)) == [])
        #expect(write.failed(NodeID(1)) == [])
        _ = write.stored(by: NodeID(2))
        _ = write.stored(by: NodeID(3))
        _ = write.stored(by: NodeID(4))
        #expect(write.outcome == .durable(holders: nodes(2, 3, 4), standIns: nodes(4)))
    }

    @Test func `two dead nodes of five leave just enough`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(4, 5))
        _ = write.start()
        #expect(write.failed(NodeID(1)) == nodes(4))
        #expect(write.failed(NodeID(2)) == nodes(5))
        for node in nodes(3, 4, 5) { _ = write.stored(by: node) }
        #expect(write.outcome == .durable(holders: nodes(3, 4, 5), standIns: nodes(4, 5)))
    }

    @Test func `with three of five nodes dead, the write fails`() {
        var write = write(homes: nodes(1, 2, 3), spares: nodes(4, 5))
        _ = write.start()
        _ = write.failed(NodeID(1))
        _ = write.failed(NodeID(2))
        #expect(write.outcome == .undecided)
        _ = write.failed(NodeID(4))
        #expect(write.outcome == .unavailable(holders: []))
    }

    @Test func `full disks are distinguished from unavailable nodes`() {
        var full = write(homes: nodes(1, 2, 3), spares: nodes(4, 5))
        _ = full.start()
        #expect(full.refusedFull(NodeID(1)) == nodes(4))
        #expect(full.failed(NodeID(2)) == nodes(5))
        _ = full.stored(by: NodeID(3))
        #expect(full.outcome == .undecided)
        _ = full.refusedFull(NodeID(5))
        #expect(full.outcome == .diskFull(holders: nodes(3)))

        var dead = write(homes: nodes(1, 2, 3), spares: [])
        _ = dead.start()
        _ = dead.failed(NodeID(2))
        #expect(dead.outcome == .unavailable(holders: []))
        _ = dead.refusedFull(NodeID(3))
        #expect(dead.outcome == .unavailable(holders: []))
    }

    @Test(arguments: 0..<400)
    func `in any order of responses, a durable chunk has enough distinct holders`(
        seed: UInt64
    ) {
        var random = SeededGenerator(seed: seed)
        let homes = nodes(1, 2, 3).shuffled(using: &random)
        let handoff = nodes(4, 5, 6).shuffled(using: &random)
        var write = self.write(homes: homes, spares: handoff)
        var asked = write.start()
        var answers = asked
        var holders: Set<NodeID> = []
        var full = 0
        while !answers.isEmpty, write.outcome == .undecided {
            let node = answers.remove(at: Int.random(in: 0..<answers.count, using: &random))
            let sends: ChunkWrite.Sends
            switch Int.random(in: 0..<5, using: &random) {
            case 0: sends = write.failed(node)
            case 4:
                full += 1
                sends = write.refusedFull(node)
            case 1:
                sends = write.markLate(node)
                answers.append(node)
            default:
                holders.insert(node)
                sends = write.stored(by: node)
            }
            #expect(Set(sends).isDisjoint(with: asked), "no node is tried twice")
            asked += sends
            answers += sends
        }
        switch write.outcome {
        case .durable(let found, let standIns):
            #expect(Set(found) == holders && found.count == 3)
            #expect(Set(standIns) == holders.subtracting(homes))
        case .unavailable(let found): #expect(Set(found) == holders && found.count < 3)
        case .diskFull(let found):
            #expect(Set(found) == holders && found.count < 3)
            #expect(full > 0)
        case .undecided: Issue.record("every node has answered and nothing is decided")
        }
    }

    @Test(arguments: ["answers", "is down", "fails", "is full"])
    func `three copies in one zone wait for the other`(which: String) throws {
        let stores = nodes(1, 2, 3, 4, 5).map {
            NodeDescriptor(id: $0, zone: $0.rawValue < 4 ? "a" : "b")
        }
        let layout = try LayoutBuilder.build(
            version: LayoutVersion(1), nodes: stores, partitionBits: 4)
        var write = ChunkWrite(
            WriteSet(nodes: nodes(1, 2, 4)),
            homes: nodes(1, 2, 4), zones: ZoneRule(layout, down: []))
        write.offer(spares: nodes(4, 3, 5))
        _ = write.start()
        #expect(write.failed(NodeID(4)) == nodes(5))
        #expect(write.markLate(NodeID(5)) == nodes(3))
        for node in nodes(1, 2, 3) { _ = write.stored(by: node) }
        write.zonesChanged(to: ZoneRule(layout, down: Set(nodes(1, 2, 3))))
        #expect(write.outcome == .undecided && write.lacksZone)
        switch which {
        case "answers":
            _ = write.stored(by: NodeID(5))
            #expect(write.outcome == .durable(holders: nodes(1, 2, 3, 5), standIns: nodes(3, 5)))
        case "is down":
            write.zonesChanged(to: ZoneRule(layout, down: Set(nodes(4, 5))))
            #expect(write.outcome == .durable(holders: nodes(1, 2, 3), standIns: nodes(3)))
        case "fails":
            _ = write.failed(NodeID(5))
            #expect(write.outcome == .unavailable(holders: nodes(1, 2, 3)) && write.lacksZone)
        default:
            _ = write.refusedFull(NodeID(5))
            #expect(write.outcome == .diskFull(holders: nodes(1, 2, 3)))
        }
    }
}
