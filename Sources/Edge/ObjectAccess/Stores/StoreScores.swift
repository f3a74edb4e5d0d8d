import ChunkProtocol
import Primitives
import Synchronization

/// How long each store recently took for one kind of work.
final class StoreScores: Sendable {
    private let latencies = Mutex<[NodeID: StoreLatency]>([:])

    func observe(_ node: NodeID, _ span: Duration, at now: Instant) {
        self.latencies.withLock {
            $0[node, default: StoreLatency()].observe(span.wholeMicroseconds, at: now)
        }
    }

    /// The caller stopped waiting for the store, because another store answered first.
    func outpaced(_ node: NodeID, after span: Duration, at now: Instant) {
        self.latencies.withLock {
            $0[node, default: StoreLatency()].outpaced(after: span.wholeMicroseconds, at: now)
        }
    }

    /// The store failed or was overdue.
    func disappointed(by node: NodeID, at now: Instant) {
        self.latencies.withLock { $0[node, default: StoreLatency()].disappointed(at: now) }
    }

    /// How long a write waits for a store before it also asks another.
    func timeout(with node: NodeID, at now: Instant) -> Duration {
        self.latencies.withLock { $0[node]?.timeout(at: now) ?? StoreLatency.initialTimeout }
    }

    /// How long a read waits for a store before it asks a second one, if the budget allows, and
    /// before it treats the first as failed.
    func readTimeout(with node: NodeID) -> (hedge: Duration, overdue: Duration) {
        self.latencies.withLock { latencies in
            guard let latency = latencies[node] else {
                return (StoreLatency.initialHedgeDelay, StoreLatency.initialTimeout)
            }
            return (latency.hedgeDelay, latency.defaultTimeout)
        }
    }

    func standings(of nodes: [NodeID], at now: Instant) -> [CopyStanding] {
        self.latencies.withLock { latencies in
            nodes.map { node in
                var standing = CopyStanding(node: node)
                if let latency = latencies[node] {
                    standing.isSuspect = latency.isSuspect(at: now)
                    standing.expectedMicroseconds = latency.expectedMicroseconds(at: now)
                }
                return standing
            }
        }
    }
}

extension Duration {
    fileprivate var wholeMicroseconds: Int { Int(self.wholeNanoseconds / 1000) }
}
