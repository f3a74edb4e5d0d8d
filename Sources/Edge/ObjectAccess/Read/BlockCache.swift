import CachePolicy
import Primitives
import Synchronization
import Telemetry

/// An in-memory cache of decrypted blocks. Chunks are immutable, so blocks never expire. Concurrent
/// readers of a block share one fetch.
///
/// A block that is read in full is cached immediately. A partial read fetches only its frames the
/// first time, and the whole block the second time. Most small ranges are read only once, and a
/// block is sixteen times the size of a frame.
package final class BlockCache: Sendable {
    /// The plaintext size of a block: 16 frames.
    package static let blockBytes = 1 << 20

    package struct Key: Hashable, Sendable {
        package let chunk: ChunkName
        /// The index of the block within its chunk.
        package let block: Int

        package init(chunk: ChunkName, block: Int) {
            self.chunk = chunk
            self.block = block
        }
    }

    private typealias Outcome = Result<[UInt8], AccessError>
    /// Receives `nil` if the fetch was cancelled. One of the waiters then fetches.
    private typealias Waiter = UnsafeContinuation<Outcome?, Never>

    private struct State {
        var blocks: SieveCache<Key, [UInt8]>
        var heldByReaders = 0
        /// The fetches in progress, with the readers that are waiting for them.
        var fetching: [Key: [Waiter]] = [:]
        /// The blocks that were recently read in part.
        var touched = SieveCache<Key, Void>(capacityBytes: BlockCache.maxTouched)
    }

    private enum Found {
        case block([UInt8])
        case fetch
        case wait
    }

    /// The initial read-ahead window in blocks, or 0 if the cache is so small that prefetched
    /// blocks would evict each other.
    let blocksAhead: Int
    /// The maximum read-ahead window in blocks.
    let maxBlocksAhead: Int
    private static let defaultBlocksAhead = 2
    private static let maxWindow = 8
    private static let minBlocksToReadAhead = 8
    /// The capacity of `State.touched`, in blocks.
    private static let maxTouched = 8192
    /// The memory overhead per entry.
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
            ? max(Self.defaultBlocksAhead, min(Self.maxWindow, blocks / 8)) : 0
    }

    /// Shrinks the cache by `bytes` that readers now hold. A negative value returns the capacity.
    func reserve(by bytes: Int) {
        self.state.withLock { state in
            state.heldByReaders += bytes
            state.blocks.capacityBytes = max(0, self.capacityBytes - state.heldByReaders)
        }
    }

    /// Returns a block from the cache, from another reader's fetch, or by calling `fetch`.
    ///
    /// - Throws: The error of whichever fetch was used.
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

    /// Returns the block if it is cached.
    func cachedBlock(_ key: Key) -> [UInt8]? {
        guard let block = self.state.withLock({ $0.blocks.value(for: key) }) else { return nil }
        self.counters.blockHits.add()
        return block
    }

    /// Returns whether a partial read should fetch the whole block, because the block is cached, is
    /// being fetched, or was read in part before.
    func shouldFetchWhole(_ key: Key) -> Bool {
        self.state.withLock { state in
            if state.blocks.contains(key) || state.fetching[key] != nil { return true }
            if state.touched.value(for: key) != nil {
                state.touched.remove(key)
                return true
            }
            // The capacity counts blocks, so each has size 1.
            state.touched.insert((), for: key, sizeBytes: 1)
            return false
        }
    }

    /// Fetches a block that will be needed soon, unless it is cached or being fetched. Readers that
    /// need it in the meantime join this fetch.
    package func prefetch(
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

    /// Returns what waiters receive after a failed fetch. A cancellation says nothing about the
    /// block, so another reader retries. Any other error goes to all waiters at once: if each
    /// retried in turn, the last would wait through all the others' timeouts.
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
