import Primitives

/// What an invalidation applies to, within an edge.
///
/// A user can find a key with any hash but `NameHash.everything`, so no hash may stand for a group.
public enum InvalidationTarget: Hashable, Sendable {
    case name(NameHash)
    case group(GroupID)
}

extension InvalidationUpdate {
    /// Returns what the update invalidates, if it is from this group's stream.
    public func targets(in group: GroupID) -> [InvalidationTarget] {
        guard case .names(let names, _, _) = self else { return [.group(group)] }
        return names.map { $0.hash == .everything ? .group(group) : .name($0.hash) }
    }
}

/// When each name's last invalidation has arrived at an edge.
///
/// It closes the gap between reading something and subscribing to its changes: whatever the read
/// has missed arrives after the read began.
public struct InvalidationTimes: Sendable {
    private typealias Generation = [InvalidationTarget: Instant]

    /// It has between one and two times as many hashes. Caches keep a value for a second, so it
    /// serves up to this many invalidations a second.
    public static let generationHashes = 32_768

    /// Two generations, of which the older is discarded.
    private var times: (new: Generation, old: Generation) = ([:], [:])
    /// When the last invalidation of the old generation, and of the discarded ones, arrived.
    private var ends: (old: Instant?, discarded: Instant?) = (nil, nil)

    public init() {}

    public mutating func record(_ target: InvalidationTarget, at now: Instant) {
        self.times.new[target] = now
        if self.times.new.count >= Self.generationHashes {
            self.times = ([:], self.times.new)
            self.ends = (now, self.ends.old)
        }
    }

    /// Returns whether a name may have been invalidated at or after a time.
    public func contains(_ target: InvalidationTarget, since start: Instant) -> Bool {
        let last = self.times.new[target] ?? self.times.old[target] ?? self.ends.discarded
        return last.map { $0 >= start } ?? false
    }
}
