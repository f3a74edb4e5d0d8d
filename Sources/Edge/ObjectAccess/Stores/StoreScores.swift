import ChunkProtocol
import Primitives
import Synchronization

/// The recent latency of every store for one kind of request.
final class StoreScores: Sendable {
    private let latencies = Mutex<[NodeID: StoreLatency]>([:])

    func observe(_ node: NodeID, _ span: Duration, at now: Instant) {
        self.latencies.withLock {
            $0[node, default: StoreLatency()].observe(span.wholeMicroseconds, at: now)
        }
    }

    /// Records that the caller stopped waiting because another store responded first.
    func outpaced(_ node: NodeID, after span: Duration, at now: Instant) {
        self.latencies.withLock {
            $0[node, default: StoreLatency()].outpaced(after: span.wholeMicroseconds, at: now)
        }
    }

    /// Records that the store failed or was overdue.
    func markSuspect(by node: NodeID, at now: Instant) {
        self.latencies.withLock { $0[node, default: StoreLatency()].markSuspect(at: now) }
    }

    /// Returns how long a write waits for a store before it also tries another.
    func timeout(with node: NodeID, at now: Instant) -> Duration {
        self.latencies.withLock { $0[node]?.timeout(at: now) ?? StoreLatency.initialTimeout }
    }

    /// Returns how long a read waits for a store before it hedges (if the budget allows), and
    /// before it treats the store as failed.
    func readTimeout(with node: NodeID) -> (hedge: Duration, overdue: Duration) {
        let latency = self.latencies.withLock { $0[node] } ?? StoreLatency()
        return (latency.hedgeDelay, latency.baseTimeout)
    }

    /// Returns how long a stream waits for a store, or `nil` if reads must be hedged: its
    /// latency is unknown, or it hasn't answered in time since it last became suspect.
    func streamTimeout(with node: NodeID, at now: Instant) -> Duration? {
        self.latencies.withLock { latencies -> Duration? in
            // An expired suspicion counts too, or a hung store would stall a stream every time.
            guard let latency = latencies[node], !latency.isSuspect(at: Instant(nanoseconds: 0)),
                latency.expectedMicroseconds(at: now) != nil
            else { return nil }
            return latency.baseTimeout
        }
    }

    func standings(of nodes: [NodeID], at now: Instant) -> [CopyCandidate] {
        self.latencies.withLock { latencies in
            nodes.map { node in
                var standing = CopyCandidate(node: node)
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
