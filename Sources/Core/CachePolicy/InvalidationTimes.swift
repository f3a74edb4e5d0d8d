import Primitives

/// When each name's last invalidation has arrived at an edge.
///
/// It closes the gap between reading something and subscribing to its changes: whatever the read
/// has missed arrives after the read began.
public struct InvalidationTimes: Sendable {
    /// It has between one and two times as many hashes. Caches keep a value for a second, so it
    /// serves up to this many invalidations a second.
    public static let generationHashes = 32_768

    /// Two generations, of which the older is discarded.
    private var times: (new: [NameHash: Instant], old: [NameHash: Instant]) = ([:], [:])
    /// When the last invalidation of the old generation, and of the discarded ones, arrived.
    private var ends: (old: Instant?, discarded: Instant?) = (nil, nil)

    public init() {}

    public mutating func record(_ hash: NameHash, at now: Instant) {
        self.times.new[hash] = now
        if self.times.new.count >= Self.generationHashes {
            self.times = ([:], self.times.new)
            self.ends = (now, self.ends.old)
        }
    }

    /// Returns whether a name may have been invalidated at or after a time.
    public func contains(_ hash: NameHash, since start: Instant) -> Bool {
        let last = self.times.new[hash] ?? self.times.old[hash] ?? self.ends.discarded
        return last.map { $0 >= start } ?? false
    }
}
