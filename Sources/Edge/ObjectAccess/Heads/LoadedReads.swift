import ClusterClient
import Primitives

/// What the load of a cached value has read. It hides `Basis` from `TTLCache`'s inlinable code.
@usableFromInline struct LoadedReads: Sendable {
    private let reads: [Basis.Read]?

    init(_ basis: Basis) { self.reads = basis.reads }

    /// Makes the current task depend on the reads.
    @usableFromInline func note() { Basis.current?.note(self.reads) }

    /// Does the same for a task that has found the value in the cache.
    @usableFromInline func noteForHit() {
        if !PlantedBug.forgetCachedLookup.isPlanted { self.note() }
    }

    /// Whether the current task can tell that reads were invalidated.
    @usableFromInline static var hasHistory: Bool { Basis.current?.history != nil }

    /// Returns whether the current task knows that a read was invalidated since a time.
    @usableFromInline func hasChanged(since start: Instant) -> Bool {
        Basis.current?.history?(self.reads ?? [], start) ?? false
    }
}
