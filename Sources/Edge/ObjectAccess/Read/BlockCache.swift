import CachePolicy
import Primitives
import Synchronization
import Telemetry

/// Keeps plain blocks of chunks in memory. Chunks never change, so no block expires. Readers that
/// need the same block share one fetch.
///
/// A block that a reader needs whole is cached at once. If a reader needs only a part, just those
/// frames are fetched the first time, and the whole block the second time. Most small ranges are
/// read once, and a whole block would be sixteen times as much.
package final class BlockCache: Sendable {
    /// The plain size of a block: 16 frames.
    package static let blockBytes = 1 << 20

    package struct Key: Hashable, Sendable {
        package let chunk: ChunkName
        /// Counts blocks from the chunk's start.
        package let block: Int

        package init(chunk: ChunkName, block: Int) {
            self.chunk = chunk
            self.block = block
        }
    }

    private typealias Outcome = Result<[UInt8], AccessError>
    /// Receives nil if the fetch was cancelled. Then one of the waiting readers fetches.
    private typealias Waiter = UnsafeContinuation<Outcome?, Never>

    private struct State {
        var blocks: SieveCache<Key, [UInt8]>
        var heldByReaders = 0
        /// Blocks that a reader fetches, with the other readers that wait for them.
        var fetching: [Key: [Waiter]] = [:]
        /// Blocks of which a reader recently needed a part.
        var touched = SieveCache<Key, Void>(capacityBytes: BlockCache.maxTouched)
    }

    private enum Found {
        case block([UInt8])
        case fetch
        case wait
    }

    /// How many blocks a reader fetches ahead at first. 0 if the cache is so small that these
    /// blocks would evict each other.
    let blocksAhead: Int
    /// How many blocks a reader may fetch ahead if it still has to wait for them.
    let maxBlocksAhead: Int
    private static let defaultBlocksAhead = 2
    private static let largestWindow = 8
    private static let minBlocksToReadAhead = 8
    /// The size of `State.touched`.
    private static let maxTouched = 8192
    /// The memory of an entry besides its bytes.
    private static let overheadBytes = 128

    private let capacityBytes: Int
    private let state: Mutex<State>
    private let counters: ReadCounters

    package init(capacityBytes: Int, counters: ReadCounters) {
        self.capacityBytes = capacityBytes
        self.state = Mutex(State(blocks: SieveCache(capacityBytes: capacityBytes)))
        self.counters = counters
        let blocks = capacityBytes / Self.blockBytes
        let isLarge = blocks >= Self.minBlocksToReadAhead
        self.blocksAhead = isLarge ? Self.defaultBlocksAhead : 0
        self.maxBlocksAhead =
            isLarge
            ? max(Self.defaultBlocksAhead, min(Self.largestWindow, blocks / 8)) : 0
    }

    /// Readers hold `bytes` more than before, so the cache must shrink by as much; negative if they
    /// hold less.
    func giveWay(by bytes: Int) {
        self.state.withLock { state in
            state.heldByReaders += bytes
            state.blocks.capacityBytes = max(0, self.capacityBytes - state.heldByReaders)
        }
    }

    /// Returns the block from the cache, from a fetch that another reader began, or from `fetch`.
    package func block(
        _ key: Key, fetch: () async throws(AccessError) -> [UInt8]
    ) async throws(AccessError) -> [UInt8] {
        while true {
            switch self.find(key) {
            case .block(let block):
                self.counters.blockHits.add()
                return block
            case .wait:
                self.counters.blocksCoalesced.add()
                if let outcome = await self.wait(for: key) { return try outcome.get() }
            case .fetch:
                self.counters.blockMisses.add()
                do throws(AccessError) {
                    let block = try await fetch()
                    self.finish(key, .success(block))
                    return block
                } catch {
                    self.finish(key, Self.outcome(of: error))
                    throw error
                }
            }
        }
    }

    /// Returns the block if it is in the cache.
    func blockNow(_ key: Key) -> [UInt8]? {
        guard let block = self.state.withLock({ $0.blocks.value(for: key) }) else { return nil }
        self.counters.blockHits.add()
        return block
    }

    /// Whether a reader that needs a part of a block should fetch all of it: if the block is
    /// cached, is being fetched, or was needed in part before.
    func isWorthWhole(_ key: Key) -> Bool {
        self.state.withLock { state in
            if state.blocks.contains(key) || state.fetching[key] != nil { return true }
            if state.touched.value(for: key) != nil {
                state.touched.remove(key)
                return true
            }
            // One unit each: the capacity counts blocks.
            state.touched.insert((), for: key, sizeBytes: 1)
            return false
        }
    }

    /// Fetches a block that a reader will need soon, unless it is cached or being fetched. Readers
    /// that need it meanwhile wait for this fetch.
    package func fetchAhead(
        _ key: Key, fetch: () async throws(AccessError) -> [UInt8]
    ) async {
        let isWanted = self.state.withLock { state in
            guard !state.blocks.contains(key), state.fetching[key] == nil else { return false }
            state.fetching[key] = []
            return true
        }
        guard isWanted else { return }
        self.counters.blockMisses.add()
        do throws(AccessError) {
            let block = try await fetch()
            self.finish(key, .success(block))
        } catch {
            self.finish(key, Self.outcome(of: error))
        }
    }

    /// The result of a failed fetch for the readers that wait. If the fetching reader was
    /// cancelled, that says nothing about the block, so another reader tries. Any other fault goes
    /// to all of them at once. If each tried in turn, the last would wait for all the others'
    /// timeouts.
    private static func outcome(of error: AccessError) -> Outcome? {
        Task.isCancelled ? nil : .failure(error)
    }

    private func find(_ key: Key) -> Found {
        self.state.withLock { state in
            if let block = state.blocks.value(for: key) { return .block(block) }
            if state.fetching[key] != nil { return .wait }
            state.fetching[key] = []
            return .fetch
        }
    }

    private func wait(for key: Key) async -> Outcome? {
        await withUnsafeContinuation { (waiter: Waiter) in
            let isOver = self.state.withLock { state -> Outcome?? in
                if state.fetching[key] != nil {
                    state.fetching[key]?.append(waiter)
                    return nil
                }
                return .some(state.blocks.value(for: key).map { .success($0) })
            }
            if case .some(let outcome) = isOver { waiter.resume(returning: outcome) }
        }
    }

    private func finish(_ key: Key, _ outcome: Outcome?) {
        let waiters = self.state.withLock { state -> [Waiter] in
            if case .success(let block) = outcome {
                state.blocks.insert(
                    block, for: key, sizeBytes: block.count + Self.overheadBytes)
            }
            return state.fetching.removeValue(forKey: key) ?? []
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }
}
