import CachePolicy
import ChunkProtocol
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
    package static let framesPerBlock = BlockCache.blockBytes / SealedLayout.frameBytes

    private typealias Outcome = Result<CachedBlock, any Error>
    /// Receives `nil` if the fetch was cancelled. One of the waiters then fetches.
    private typealias Waiter = UnsafeContinuation<Outcome?, Never>

    private struct State {
        var blocks: SieveCache<BlockKey, CachedBlock>
        /// The limit on the blocks and `heldByReaders` together.
        var capacityBytes: Int { didSet { self.fit() } }
        var heldByReaders = 0 { didSet { self.fit() } }
        /// The fetches in progress, with the readers that are waiting for them.
        var fetching: [BlockKey: [Waiter]] = [:]
        /// The blocks that were recently read in part.
        var touched = SieveCache<BlockKey, Void>(capacityBytes: BlockCache.maxTouched)

        private mutating func fit() {
            self.blocks.capacityBytes = max(0, self.capacityBytes - self.heldByReaders)
        }

        /// - Parameter isExpected: Whether a reader will come for the block. It then starts as
        ///   visited, or the next insertion could evict it.
        mutating func insert(_ block: CachedBlock, for key: BlockKey, isExpected: Bool) {
            self.blocks.insert(
                block, for: key, sizeBytes: block.sizeBytes + BlockCache.overheadBytes)
            if isExpected { _ = self.blocks.value(for: key) }
        }
    }

    private enum Found {
        case block(CachedBlock)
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

    private let state: Mutex<State>
    private let counters: ReadCounters

    package init(capacityBytes: Int, counters: ReadCounters) {
        self.state = Mutex(
            State(blocks: SieveCache(capacityBytes: capacityBytes), capacityBytes: capacityBytes))
        self.counters = counters
        let blocks = capacityBytes / Self.blockBytes
        let isLarge = blocks >= Self.minBlocksToReadAhead
        self.blocksAhead = isLarge ? Self.defaultBlocksAhead : 0
        self.maxBlocksAhead =
            isLarge
            ? max(Self.defaultBlocksAhead, min(Self.maxWindow, blocks / 8)) : 0
    }

    /// Shrinks the cache by `bytes` that readers now hold. A negative value returns the capacity.
    func reserve(by bytes: Int) { self.state.withLock { $0.heldByReaders += bytes } }

    /// The size of the cached blocks and of what readers hold.
    var usedBytes: Int { self.state.withLock { $0.blocks.sizeBytes + $0.heldByReaders } }

    func resize(to capacityBytes: Int) { self.state.withLock { $0.capacityBytes = capacityBytes } }

    /// Returns a block from the cache, from another reader's fetch, or by calling `fetch`.
    ///
    /// - Throws: The error of whichever fetch was used.
    package func block(
        _ key: BlockKey, fetch: () async throws -> CachedBlock
    ) async throws -> CachedBlock {
        while true {
            switch self.find(key) {
            case .block(let block): return block
            case .wait:
                self.counters.blocksCoalesced.add()
                if let outcome = await self.wait(for: key) { return try outcome.get() }
            case .fetch:
                do {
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
    func cachedBlock(_ key: BlockKey) -> CachedBlock? {
        self.state.withLock { $0.blocks.value(for: key) }
    }

    func contains(_ key: BlockKey) -> Bool { self.state.withLock { $0.blocks.contains(key) } }

    /// Adds or replaces a block that is about to be read.
    func insert(_ block: CachedBlock, for key: BlockKey) {
        self.state.withLock { $0.insert(block, for: key, isExpected: true) }
    }

    func remove(_ key: BlockKey) { self.state.withLock { $0.blocks.remove(key) } }

    func removeAll() {
        self.state.withLock { $0.blocks = SieveCache(capacityBytes: $0.blocks.capacityBytes) }
    }

    func describe(in status: inout BlockCacheStatus) {
        status.memory.capacityBytes = UInt64(self.state.withLock { $0.capacityBytes })
        status.memory.usedBytes = UInt64(self.state.withLock { $0.blocks.sizeBytes })
    }

    /// Returns whether a partial read should fetch the whole block, because the block is cached, is
    /// being fetched, or was read in part before.
    func shouldFetchWhole(_ key: BlockKey) -> Bool {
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
    package func prefetch(_ key: BlockKey, fetch: () async throws -> CachedBlock) async {
        let isWanted = self.state.withLock { state in
            guard !state.blocks.contains(key), state.fetching[key] == nil else { return false }
            state.fetching[key] = []
            return true
        }
        guard isWanted else { return }
        do {
            let block = try await fetch()
            self.finish(key, .success(block), isExpected: true)
        } catch {
            self.finish(key, Self.outcome(of: error))
        }
    }

    /// Returns what waiters receive after a failed fetch. A cancellation or a revoked authorization
    /// says nothing about the block, so another reader retries. Any other error goes to all waiters
    /// at once: if each retried in turn, the last would wait through all the others' timeouts.
    private static func outcome(of error: any Error) -> Outcome? {
        Task.isCancelled || error as? AccessError == .forbidden ? nil : .failure(error)
    }

    private func find(_ key: BlockKey) -> Found {
        self.state.withLock { state in
            if let block = state.blocks.value(for: key) { return .block(block) }
            if state.fetching[key] != nil { return .wait }
            state.fetching[key] = []
            return .fetch
        }
    }

    private func wait(for key: BlockKey) async -> Outcome? {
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

    private func finish(_ key: BlockKey, _ outcome: Outcome?, isExpected: Bool = false) {
        let waiters = self.state.withLock { state -> [Waiter] in
            if case .success(let block) = outcome {
                state.insert(block, for: key, isExpected: isExpected)
            }
            return state.fetching.removeValue(forKey: key) ?? []
        }
        for waiter in waiters { waiter.resume(returning: outcome) }
    }
}
