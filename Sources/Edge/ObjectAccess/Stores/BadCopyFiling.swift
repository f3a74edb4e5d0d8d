import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Reports copies that readers found missing or damaged, so that metadata has them repaired.
/// Readers never wait for this. Each copy is reported once in a while, and one at a time. Reports
/// that do not fit into the queue are dropped, because scrubbing finds the copies too.
final class BadCopyFiling: Sendable {
    struct BadCopy: Hashable, Sendable {
        let chunk: ChunkKey
        let node: NodeID
    }

    /// The most copies that wait to be reported.
    static let maxWaiting = 256
    /// The most reported copies to remember.
    static let maxRemembered = 4096
    /// A copy is not reported again for this long.
    static let rememberedFor = Duration.seconds(600)
    /// The shortest time between two reports of one edge.
    static let period = Duration.milliseconds(50)

    private struct State {
        var waiting: [BadCopy] = []
        /// When each copy entered the queue.
        var remembered = SieveCache<BadCopy, Instant>(
            capacityBytes: BadCopyFiling.maxRemembered)
        var isSending = false
    }

    private let state = Mutex(State())
    private let cluster: ClusterClient
    private let counters: StoreCounters

    init(cluster: ClusterClient, counters: StoreCounters) {
        self.cluster = cluster
        self.counters = counters
    }

    /// Reports a copy soon, unless it was reported recently.
    func file(_ copy: BadCopy, on loop: any EventLoop) {
        let now = loop.now
        let begins = self.state.withLock { state -> Bool in
            if let before = state.remembered.value(for: copy), now - before < Self.rememberedFor {
                return false
            }
            guard state.waiting.count < Self.maxWaiting else {
                self.counters.badCopiesNotFiled.add()
                return false
            }
            // One unit each: the capacity counts copies.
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
            do throws(ClusterError) {
                _ = try await self.cluster.submit(
                    FileBadCopy(chunk: copy.chunk, node: copy.node), deadline: deadline)
                self.counters.badCopiesFiled.add()
            } catch {
                self.counters.badCopiesNotFiled.add()
                self.state.withLock { $0.remembered.remove(copy) }
            }
            do { try await loop.sleep(for: Self.period) } catch {
                // The node stops. The other reports are lost.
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
