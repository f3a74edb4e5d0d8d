import CachePolicy
import ChunkProtocol
import IORuntime
import Primitives
import Synchronization

/// The decrypted blocks in memory: those that are cached, and those that readers hold. Chunks are
/// immutable, so blocks never expire.
package final class BlockCache: Sendable {
    /// The plaintext size of a block: 16 frames.
    package static let blockBytes = 1 << 20
    package static let framesPerBlock = BlockCache.blockBytes / SealedLayout.frameBytes

    /// Not a struct: Swift 6.3.1 would write only `id` to make an optional `nil`, but test both
    /// fields, so a failed lookup could return whichever weak reference was last on the stack.
    private final class WeakLoad {
        weak var load: BlockLoad?
        /// Comparing `load` itself could run its deinitializer under the lock.
        let id: ObjectIdentifier

        init(_ load: BlockLoad) { (self.load, self.id) = (load, ObjectIdentifier(load)) }
    }

    private struct State {
        var blocks: SieveCache<BlockKey, CachedBlock>
        var loads: [BlockLoad.Key: WeakLoad] = [:]
        /// The blocks that were recently read in part, with a bit for each fetched frame.
        var touched = SieveCache<BlockKey, Int>(capacityBytes: BlockCache.maxTouched)
        /// The blocks that `blocks` would still hold, had it kept all that `isRepeated` was asked
        /// about.
        var requested: SieveCache<BlockKey, Bool>
    }

    /// The capacity of `State.touched`, in blocks.
    private static let maxTouched = 8192
    /// The memory overhead per entry.
    private static let overheadBytes = 128

    /// The memory of the loads.
    let budget: FairBudget
    private let state: Mutex<State>

    init(capacityBytes: Int, budget: FairBudget) {
        self.state = Mutex(
            State(
                blocks: SieveCache(capacityBytes: capacityBytes),
                requested: SieveCache(capacityBytes: capacityBytes)))
        self.budget = budget
    }

    var usedBytes: Int { self.state.withLock { $0.blocks.sizeBytes } }

    func resize(to bytes: Int) { self.state.withLock { $0.blocks.capacityBytes = bytes } }

    /// Returns the block if it is cached.
    func cachedBlock(_ key: BlockKey) -> CachedBlock? {
        self.state.withLock { $0.blocks.value(for: key) }
    }

    func contains(_ key: BlockKey) -> Bool { self.state.withLock { $0.blocks.contains(key) } }

    /// Records a request for a block, and returns whether it is cached or was recently requested.
    func isRepeated(_ key: BlockKey, sizeBytes: Int) -> Bool {
        self.state.withLock { state in
            if state.blocks.contains(key) || state.requested.contains(key) { return true }
            // Counting at least a frame bounds the number of entries.
            state.requested.insert(
                true, for: key, sizeBytes: max(sizeBytes, SealedLayout.frameBytes))
            return false
        }
    }

    /// Adds or replaces a block. It starts as visited, or the next insertion could evict it before
    /// its readers come.
    func insert(_ block: CachedBlock, for key: BlockKey) {
        self.state.withLock { state in
            state.blocks.insert(block, for: key, sizeBytes: block.sizeBytes + Self.overheadBytes)
            _ = state.blocks.value(for: key)
            state.touched.remove(key)
        }
    }

    func removeAll() {
        self.state.withLock { $0.blocks = SieveCache(capacityBytes: $0.blocks.capacityBytes) }
    }

    func describe(in status: inout BlockCacheStatus) {
        status.memory.capacityBytes = UInt64(self.state.withLock { $0.blocks.capacityBytes })
        status.memory.usedBytes = UInt64(self.usedBytes)
    }

    /// Returns a load of some frames or of their whole block: another reader's, or else a new one.
    ///
    /// - Parameter mayWiden: Whether to load the whole block if these frames were fetched before.
    ///   Most small ranges are read only once, and only whole blocks are cached.
    func load(
        _ frames: Range<Int>, of location: BlockCursor.Location, mayWiden: Bool = false
    ) -> BlockLoad {
        let whole = BlockLoad.Key(block: location.key, frames: location.allFrames)
        var key = BlockLoad.Key(block: location.key, frames: frames)
        return self.state.withLock { state in
            if let load = state.loads[key]?.load ?? state.loads[whole]?.load { return load }
            if mayWiden, key != whole {
                let bits = (1 << frames.count - 1) << (frames.lowerBound % Self.framesPerBlock)
                let before = state.touched.peek(key.block) ?? 0
                // The capacity counts blocks, so each has size 1.
                state.touched.insert(before | bits, for: key.block, sizeBytes: 1)
                if before & bits == bits { key = whole }
            }
            let load = BlockLoad(key, in: self)
            state.loads[key] = WeakLoad(load)
            return load
        }
    }

    func forget(_ key: BlockLoad.Key, _ id: ObjectIdentifier) {
        self.state.withLock { if $0.loads[key]?.id == id { $0.loads[key] = nil } }
    }
}
