import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Reports missing or corrupt copies to metadata for repair, without blocking readers. Reports are
/// deduplicated and sent one at a time. They are dropped if the queue is full, because scrubbing
/// finds the same copies.
@Memberwise final class BadCopyReporter: Sendable {
    struct BadCopy: Hashable, Sendable {
        let chunk: ChunkKey
        let node: NodeID
    }

    /// The maximum number of queued reports.
    static let maxWaiting = 256
    /// The maximum number of copies remembered for deduplication.
    static let maxRemembered = 4096
    /// How long repeated reports of a copy are suppressed.
    static let suppressionPeriod = Duration.seconds(600)
    /// The minimum interval between an edge's reports.
    static let period = Duration.milliseconds(50)

    private struct State {
        var waiting: [BadCopy] = []
        /// When each copy was queued.
        var remembered = SieveCache<BadCopy, Instant>(
            capacityBytes: BadCopyReporter.maxRemembered)
        var isSending = false
    }

    private let state = Mutex(State())
    private let cluster: ClusterClient
    private let counters: StoreCounters

    /// Queues a report, unless the copy was reported recently.
    func report(_ copy: BadCopy, on loop: any EventLoop) {
        let now = loop.now
        let begins = self.state.withLock { state -> Bool in
            if let before = state.remembered.value(for: copy), now - before < Self.suppressionPeriod
            {
                return false
            }
            guard state.waiting.count < Self.maxWaiting else {
                self.counters.badCopiesNotReported.add()
                return false
            }
            // The capacity counts copies, so each has size 1.
            state.remembered.insert(now, for: copy, sizeBytes: 1)
            state.waiting.append(copy)
            defer { state.isSending = true }
            return !state.isSending
        }
        if begins { loop.spawn { await self.send(on: loop) } }
    }

    private func send(on loop: any EventLoop) async {
        while let copy = self.next() {
            let deadline = loop.now + self.cluster.settings.callTimeout
            do {
                _ = try await self.cluster.submit(
                    ReportBadCopy(chunk: copy.chunk, node: copy.node), deadline: deadline)
                self.counters.badCopiesReported.add()
            } catch {
                self.counters.badCopiesNotReported.add()
                self.state.withLock { $0.remembered.remove(copy) }
            }
            do { try await loop.sleep(for: Self.period) } catch {
                // The node is shutting down. The remaining reports are dropped.
                return
            }
        }
    }

    private func next() -> BadCopy? {
        self.state.withLock { state in
            guard !state.waiting.isEmpty else {
                state.isSending = false
                return nil
            }
            return state.waiting.removeFirst()
        }
    }
}
