import MetaNode
import Primitives
import TestSupport
import Testing

@Suite struct PeerLinkHealthTests {
    /// Five nodes that exchange heartbeats every 200 ms over ordered connections.
    private struct Mesh {
        private struct Heartbeat {
            let report: PeerLinkReport
            let sent: Instant
            let due: Instant
        }

        private var now = Instant(nanoseconds: 0)
        private var generator = SeededGenerator(seed: 1)
        private var nodes = Array(repeating: PeerLinkHealth(now: Instant(nanoseconds: 0)), count: 5)
        /// The heartbeats in flight, at index `5 * from + to`.
        private var paths = [[Heartbeat]](repeating: [], count: 25)
        /// Every change of `mustYield`, such as `+0` and `-0` for node 0.
        private(set) var changes: [String] = []
        var delay = Duration.zero
        /// The nodes whose heartbeat rounds are late.
        var overloaded: Set<Int> = []
        /// The nodes that pause while they send heartbeats.
        var starved: Set<Int> = []

        func lossyPeers(of node: Int) -> [NodeID] { self.nodes[node].lossyPeers }

        mutating func run(seconds: Int, loss: (_ from: Int, _ to: Int) -> Double = { _, _ in 0 }) {
            let ids = (1...5).map { NodeID(UInt32($0)) }
            for _ in 0..<5 * seconds {
                self.now = self.now + .milliseconds(200)
                for node in 0..<5 {
                    let didYield = self.nodes[node].mustYield
                    self.nodes[node].roundBegan(
                        at: self.now,
                        lateBy: self.overloaded.contains(node) ? .milliseconds(80) : .zero,
                        peers: Set(ids).subtracting([ids[node]]))
                    if self.nodes[node].mustYield != didYield {
                        self.changes.append("\(didYield ? "-" : "+")\(node)")
                    }
                    for peer in 0..<5 where peer != node {
                        self.send(from: node, to: peer, ids, loss: loss(node, peer))
                    }
                }
            }
        }

        private mutating func send(from: Int, to: Int, _ ids: [NodeID], loss: Double) {
            let path = 5 * from + to
            var (due, sent) = (self.now + self.delay, self.now)
            if self.starved.contains(from) {
                // Every other heartbeat is dated, and then waits for the next, which is late.
                let isOdd = self.now.nanoseconds / 200_000_000 % 2 == 1
                if isOdd { due = due + .milliseconds(200) } else { sent = sent + .milliseconds(80) }
            }
            for attempt in 0..<5 {
                guard Double.random(in: 0..<1, using: &self.generator) < loss else { break }
                due = due + .milliseconds(200 << attempt)
            }
            self.paths[path].append(
                Heartbeat(report: self.nodes[from].report(for: ids[to]), sent: sent, due: due))
            while let first = self.paths[path].first, first.due <= self.now {
                self.paths[path].removeFirst()
                self.nodes[to].heard(
                    first.report, from: ids[from], sent: first.sent, received: self.now,
                    roundTrip: self.delay * 2)
            }
        }
    }

    @Test(arguments: [(true, true), (true, false), (false, true)])
    func `a lossy node yields once, until the loss has ended`(sends: Bool, receives: Bool) {
        var mesh = Mesh()
        let loss = { (from: Int, to: Int) in sends && from == 0 || receives && to == 0 ? 0.2 : 0 }
        mesh.run(seconds: 15, loss: loss)
        expectEqual(mesh.changes, ["+0"])
        mesh.run(seconds: 300, loss: loss)
        mesh.run(seconds: 10)
        expectEqual(mesh.changes, ["+0"])
        mesh.run(seconds: 20)
        expectEqual(mesh.changes, ["+0", "-0"])
    }

    @Test(.ci, arguments: [0.01, 0.03, 0.05, 0.2])
    func `nobody yields if all links lose equally`(loss: Double) {
        var mesh = Mesh()
        mesh.run(seconds: 600) { _, _ in loss }
        expectEqual(mesh.changes, [])
    }

    @Test func `a long but steady delay is not loss`() {
        var mesh = Mesh()
        mesh.run(seconds: 5)
        mesh.delay = .milliseconds(600)
        mesh.run(seconds: 8)
        #expect(mesh.changes == [] && mesh.lossyPeers(of: 0) == [])
    }

    @Test func `one lossy link is reported at both ends, and nobody yields`() {
        var mesh = Mesh()
        mesh.run(seconds: 60) { from, to in from == 0 && to == 1 ? 0.3 : 0 }
        expectEqual(mesh.changes, [])
        #expect(mesh.lossyPeers(of: 0) == [NodeID(2)] && mesh.lossyPeers(of: 1) == [NodeID(1)])
    }

    @Test func `with two lossy nodes, only those two yield`() {
        var mesh = Mesh()
        mesh.run(seconds: 120) { from, to in from < 2 || to < 2 ? 0.2 : 0 }
        expectEqual(mesh.changes.sorted(), ["+0", "+1"])
    }

    @Test func `an overloaded node blames neither its links nor itself`() {
        var mesh = Mesh()
        mesh.overloaded = [0]
        mesh.run(seconds: 60) { _, to in to == 0 ? 0.2 : 0 }
        expectEqual(mesh.lossyPeers(of: 0), [])
        mesh.starved = [0]
        mesh.run(seconds: 60)
        expectEqual(mesh.changes, [])
        for node in 0..<5 { expectEqual(mesh.lossyPeers(of: node), []) }
    }

    @Test func `an overloaded node reports real loss`() {
        var mesh = Mesh()
        mesh.overloaded = [0]
        mesh.run(seconds: 60) { from, to in from == 0 && to == 1 ? 0.3 : 0 }
        expectEqual(mesh.lossyPeers(of: 0), [NodeID(2)])
    }
}
