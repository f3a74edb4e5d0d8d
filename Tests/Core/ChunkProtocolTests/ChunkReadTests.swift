import ChunkProtocol
import Primitives
import Testing

@Suite struct ChunkReadTests {
    private let name = ChunkName(high: 1, low: 2)
    private let copies = [NodeID(1), NodeID(2), NodeID(3)]

    private func request(_ node: UInt32, _ frames: Range<Int>) -> ChunkRead.Request {
        ChunkRead.Request(NodeID(node), frames)
    }

    private func bad(_ frames: Int...) -> [(frame: Int, error: ChunkError)] {
        frames.map { ($0, .notAuthentic(self.name, frame: $0)) }
    }

    // MARK: Ranking

    private func candidate(_ node: UInt32, _ change: (inout CopyCandidate) -> Void) -> CopyCandidate
    {
        var candidate = CopyCandidate(node: NodeID(node))
        change(&candidate)
        return candidate
    }

    @Test func `the fastest healthy copy comes first, and one believed dead last`() {
        let order = ChunkRead.ranked([
            self.candidate(1) {
                $0.isLive = false; $0.expectedMicroseconds = 10
            },
            self.candidate(2) {
                $0.isSuspect = true; $0.expectedMicroseconds = 20
            },
            self.candidate(3) { $0.expectedMicroseconds = 5000 },
            self.candidate(4) { $0.expectedMicroseconds = 300 },
            self.candidate(5) { _ in },
        ])
        #expect(order == [4, 5, 3, 2, 1].map { NodeID($0) })
    }

    @Test(arguments: [(400, 2), (402, 1)] as [(Int, UInt32)])
    func `the local copy comes first unless it is twice as slow`(
        expectedMicroseconds: Int, first: UInt32
    ) {
        let order = ChunkRead.ranked([
            self.candidate(1) { $0.expectedMicroseconds = 200 },
            self.candidate(2) {
                $0.isLocal = true; $0.expectedMicroseconds = expectedMicroseconds
            },
        ])
        #expect(order.first == NodeID(first))
    }

    // MARK: Frames

    @Test func `only a bad frame is requested from the next copy, and the bad copy is reported`() {
        var read = ChunkRead(0..<16, copies: self.copies)
        #expect(read.start() == self.request(1, 0..<16))
        #expect(read.answered(by: NodeID(1), bad: self.bad(5)) == self.request(2, 5..<6))
        #expect(read.outcome == .undecided)
        #expect(read.answered(by: NodeID(2), bad: []) == nil)
        #expect(read.outcome == .complete)
        #expect(read.badCopies == [NodeID(1)])
    }

    @Test func `bad frames far apart are fetched in one request`() {
        var read = ChunkRead(4..<20, copies: self.copies)
        _ = read.start()
        #expect(read.answered(by: NodeID(1), bad: self.bad(6, 17)) == self.request(2, 6..<18))
        // Frame 9 was already received, so it doesn't matter that it is bad here.
        #expect(read.answered(by: NodeID(2), bad: self.bad(9)) == nil)
        #expect(read.outcome == .complete)
        #expect(read.badCopies == [NodeID(1), NodeID(2)])
    }

    @Test func `two copies that are bad in different frames make one good chunk`() {
        var read = ChunkRead(0..<4, copies: [NodeID(1), NodeID(2)])
        _ = read.start()
        #expect(read.markLate(NodeID(1)) == self.request(2, 0..<4))
        #expect(read.answered(by: NodeID(1), bad: self.bad(0)) == nil)
        #expect(read.answered(by: NodeID(2), bad: self.bad(3)) == nil)
        #expect(read.outcome == .complete)
    }

    @Test func `a frame that is bad in every copy is unreadable`() {
        var read = ChunkRead(0..<2, copies: [NodeID(1), NodeID(2)])
        _ = read.start()
        #expect(read.answered(by: NodeID(1), bad: self.bad(1)) == self.request(2, 1..<2))
        #expect(read.answered(by: NodeID(2), bad: self.bad(1)) == nil)
        let error = ChunkError.notAuthentic(self.name, frame: 1)
        #expect(read.outcome == .unreadable([NodeID(1): error, NodeID(2): error]))
    }

    @Test func `an unreachable node is not reported for repair`() {
        var read = ChunkRead(0..<1, copies: self.copies)
        _ = read.start()
        #expect(
            read.failed(NodeID(1), .unreachable(self.name, NodeID(1))) == self.request(2, 0..<1))
        #expect(read.failed(NodeID(2), .missing(self.name)) == self.request(3, 0..<1))
        #expect(read.badCopies == [NodeID(2)])
    }

    @Test func `when every copy fails, each error is reported`() {
        var read = ChunkRead(0..<1, copies: [NodeID(1), NodeID(2)])
        _ = read.start()
        _ = read.failed(NodeID(1), .missing(self.name))
        #expect(read.failed(NodeID(2), .unreachable(self.name, NodeID(2))) == nil)
        #expect(
            read.outcome
                == .unreadable([
                    NodeID(1): .missing(self.name),
                    NodeID(2): .unreachable(self.name, NodeID(2)),
                ]))
    }

    // MARK: Hedging

    @Test func `a hedged request runs alongside the slow one, and the first response wins`() {
        var read = ChunkRead(0..<3, copies: [NodeID(1), NodeID(2), NodeID(2)])
        _ = read.start()
        #expect(read.markLate(NodeID(1)) == self.request(2, 0..<3))
        #expect(!read.canHedge)
        #expect(read.markLate(NodeID(1)) == nil)
        #expect(read.answered(by: NodeID(2), bad: []) == nil)
        #expect(read.outcome == .complete)
        #expect(read.isWaiting(for: NodeID(1)))
    }

    @Test func `an overdue request is replaced once`() {
        var read = ChunkRead(0..<3, copies: self.copies)
        _ = read.start()
        #expect(read.markOverdue(NodeID(1)) == self.request(2, 0..<3))
        #expect(read.markOverdue(NodeID(1)) == nil)
        // The overdue response still counts.
        #expect(read.answered(by: NodeID(1), bad: []) == nil)
        #expect(read.outcome == .complete)
    }

    @Test func `an overdue request that was already hedged is not replaced`() {
        var read = ChunkRead(0..<3, copies: self.copies)
        _ = read.start()
        #expect(read.markLate(NodeID(1)) == self.request(2, 0..<3))
        #expect(read.markOverdue(NodeID(1)) == nil)
        #expect(read.failed(NodeID(1), .unreachable(self.name, NodeID(1))) == nil)
        #expect(read.markOverdue(NodeID(2)) == self.request(3, 0..<3))
        #expect(read.outcome == .undecided)
    }

    @Test(arguments: 1...200 as ClosedRange<UInt64>)
    func `in any order of events, each copy is tried once and the outcome is correct`(
        seed: UInt64
    ) {
        var generator = SeededGenerator(seed: seed)
        let frames = 0..<Int.random(in: 1...16, using: &generator)
        var good = Set<Int>()
        var open: [ChunkRead.Request] = []
        var all: [NodeID] = []
        var read = ChunkRead(frames, copies: self.copies)
        func take(_ request: ChunkRead.Request?) {
            guard let request else { return }
            open.append(request)
            all.append(request.node)
        }
        take(read.start())
        while read.outcome == .undecided {
            guard !open.isEmpty else {
                Issue.record("no request is pending and the read is undecided")
                return
            }
            let place = Int.random(in: 0..<open.count, using: &generator)
            let request = open[place]
            switch Int.random(in: 0..<4, using: &generator) {
            case 0: take(read.markLate(request.node))
            case 1: take(read.markOverdue(request.node))
            case 2:
                open.remove(at: place)
                take(read.failed(request.node, .unreachable(self.name, request.node)))
            default:
                open.remove(at: place)
                let isBad = request.frames.map { _ in Int.random(in: 0..<5, using: &generator) == 0
                }
                let badFrames = zip(request.frames, isBad).filter(\.1).map(\.0)
                good.formUnion(Set(request.frames).subtracting(badFrames))
                take(
                    read.answered(
                        by: request.node,
                        bad: badFrames.map { ($0, .checksumMismatch(self.name, frame: $0)) }))
            }
        }
        #expect(Set(all).count == all.count)
        #expect((read.outcome == .complete) == good.isSuperset(of: frames))
    }
}

@Suite struct HedgeBudgetTests {
    @Test
    func
        `if all reads are slow, one in twenty is hedged, plus the initial burst`()
    {
        var budget = HedgeBudget()
        var hedges = 0
        for _ in 0...1000 {
            budget.requestBegan()
            if budget.takeHedge() { hedges += 1 }
        }
        #expect(hedges == 50 + HedgeBudget.maxSaved)
    }

    @Test func `an idle period saves at most the maximum burst`() {
        var budget = HedgeBudget()
        for _ in 0..<10_000 { budget.requestBegan() }
        var hedges = 0
        while budget.takeHedge() { hedges += 1 }
        #expect(hedges == HedgeBudget.maxSaved)
    }
}
