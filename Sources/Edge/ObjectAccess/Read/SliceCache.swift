import CachePolicy
import ChunkProtocol
import IORuntime
import Primitives
import Synchronization

/// The decrypted slices in memory: those that are cached, and those that readers hold. Chunks are
/// immutable, so slices never expire.
package final class SliceCache: Sendable {
    /// The plaintext size of a slice: 16 frames.
    package static let sliceBytes = 1 << 20
    package static let framesPerSlice = SliceCache.sliceBytes / SealedLayout.frameBytes

    /// Not a struct: Swift 6.3.1 would write only `id` to make an optional `nil`, but test both
    /// fields, so a failed lookup could return whichever weak reference was last on the stack.
    private final class WeakLoad {
        weak var load: SliceLoad?
        /// Comparing `load` itself could run its deinitializer under the lock.
        let id: ObjectIdentifier

        init(_ load: SliceLoad) { (self.load, self.id) = (load, ObjectIdentifier(load)) }
    }

    private struct State {
        var slices: SieveCache<SliceKey, CachedSlice>
        var loads: [SliceLoad.Key: WeakLoad] = [:]
        /// The slices that were recently read in part, with a bit for each fetched frame.
        var touched = SieveCache<SliceKey, Int>(capacityBytes: SliceCache.maxTouched)
        /// The slices that `slices` would still hold, had it kept all that `isRepeated` was asked
        /// about.
        var requested: SieveCache<SliceKey, Bool>
    }

    /// The capacity of `State.touched`, in slices.
    private static let maxTouched = 8192
    /// The memory overhead per entry.
    private static let overheadBytes = 128

    /// The memory of the loads.
    let budget: FairBudget
    private let state: Mutex<State>

    init(capacityBytes: Int, budget: FairBudget) {
        self.state = Mutex(
            State(
                slices: SieveCache(capacityBytes: capacityBytes),
                requested: SieveCache(capacityBytes: capacityBytes)))
        self.budget = budget
    }

    var usedBytes: Int { self.state.withLock { $0.slices.sizeBytes } }

    func resize(to bytes: Int) { self.state.withLock { $0.slices.capacityBytes = bytes } }

    /// Returns the slice if it is cached.
    func cachedSlice(_ key: SliceKey) -> CachedSlice? {
        self.state.withLock { $0.slices.value(for: key) }
    }

    func contains(_ key: SliceKey) -> Bool { self.state.withLock { $0.slices.contains(key) } }

    /// Records a request for a slice, and returns whether it is cached or was recently requested.
    func isRepeated(_ key: SliceKey, sizeBytes: Int) -> Bool {
        self.state.withLock { state in
            if state.slices.contains(key) || state.requested.contains(key) { return true }
            // Counting at least a frame bounds the number of entries.
            state.requested.insert(
                true, for: key, sizeBytes: max(sizeBytes, SealedLayout.frameBytes))
            return false
        }
    }

    /// Adds or replaces a slice. It starts as visited, or the next insertion could evict it before
    /// its readers come.
    func insert(_ slice: CachedSlice, for key: SliceKey) {
        self.state.withLock { state in
            state.slices.insert(slice, for: key, sizeBytes: slice.sizeBytes + Self.overheadBytes)
            _ = state.slices.value(for: key)
            state.touched.remove(key)
        }
    }

    func removeAll() {
        self.state.withLock { $0.slices = SieveCache(capacityBytes: $0.slices.capacityBytes) }
    }

    func describe(in status: inout SliceCacheStatus) {
        status.memory.capacityBytes = UInt64(self.state.withLock { $0.slices.capacityBytes })
        status.memory.usedBytes = UInt64(self.usedBytes)
    }

    /// Returns a load of some frames or of their whole slice: another reader's, or else a new one.
    ///
    /// - Parameter mayWiden: Whether to load the whole slice if these frames were fetched before.
    ///   Most small ranges are read only once, and only whole slices are cached.
    func load(
        _ frames: Range<Int>, of location: SliceCursor.Location, mayWiden: Bool = false
    ) -> SliceLoad {
        let whole = SliceLoad.Key(slice: location.key, frames: location.allFrames)
        var key = SliceLoad.Key(slice: location.key, frames: frames)
        return self.state.withLock { state in
            if let load = state.loads[key]?.load ?? state.loads[whole]?.load { return load }
            if mayWiden, key != whole {
                let bits = (1 << frames.count - 1) << (frames.lowerBound % Self.framesPerSlice)
                let before = state.touched.peek(key.slice) ?? 0
                // The capacity counts slices, so each has size 1.
                state.touched.insert(before | bits, for: key.slice, sizeBytes: 1)
                if before & bits == bits { key = whole }
            }
            let load = SliceLoad(key, in: self)
            state.loads[key] = WeakLoad(load)
            return load
        }
    }

    func forget(_ key: SliceLoad.Key, _ id: ObjectIdentifier) {
        self.state.withLock { if $0.loads[key]?.id == id { $0.loads[key] = nil } }
    }
}
