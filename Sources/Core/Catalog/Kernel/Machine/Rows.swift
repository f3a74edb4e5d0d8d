import OrderedStorage
import Primitives
import Wire

/// The last entry applied to a group's state. It is written atomically with that entry's changes.
@Wire public struct AppliedPosition: WireMessage, Equatable {
    public let index: LogIndex
    public let term: Term
    /// The entry's log time. It goes back when a clock is corrected.
    public let time: Timestamp
    /// A running hash of all writes up to this entry. If two replicas have different digests at the
    /// same index, one of them has diverged.
    public let digest: UInt64

    public static let start = AppliedPosition(
        index: .zero, term: .zero, time: Timestamp(milliseconds: 0), digest: 0)

    /// Whether only entries without commands, which have no timestamp, were applied.
    public var isBeforeCommands: Bool { self.time == Self.start.time }

    /// Returns this position with its entry's `changes` folded into the digest.
    func covering(_ changes: WriteBatch) -> AppliedPosition {
        var hash = RunningHash(from: self.digest)
        hash.absorb(self.index.rawValue)
        hash.absorb(self.term.rawValue)
        hash.absorb(UInt64(bitPattern: self.time.milliseconds))
        for change in changes.changes {
            switch change {
            case .put(let family, let key, let value):
                hash.absorb(UInt64(family.index) << 8 | 1)
                hash.absorb(key)
                hash.absorb(value)
            case .delete(let family, let key):
                hash.absorb(UInt64(family.index) << 8 | 2)
                hash.absorb(key)
            case .deleteRange(let family, let range):
                hash.absorb(UInt64(family.index) << 8 | (range.end == nil ? 3 : 4))
                hash.absorb(range.start)
                hash.absorb(range.end ?? [])
            }
        }
        return AppliedPosition(
            index: self.index, term: self.term, time: self.time, digest: hash.value)
    }
}

/// A group's ownership of a slot.
@Wire public enum SlotOwnership: WireMessage, Equatable {
    /// The group owns the slot, and adds `versionBase` to the log index in the slot's versions.
    @Tag(1) case owned(Epoch, versionBase: UInt64)
    /// Another group has adopted the slot in this epoch, or is about to. No version in the slot has
    /// an index above `versionFloor`.
    @Tag(2) case released(Epoch, versionFloor: UInt64)

    public var epoch: Epoch {
        switch self {
        case .owned(let epoch, _), .released(let epoch, _): epoch
        }
    }
}

/// A client's command stream in the group.
@Wire public struct CommandStream: WireMessage, Equatable {
    /// The command stream's first sequence number. It exceeds any that an earlier stream of the
    /// same client can have used, so old commands are never mistaken for new ones.
    public let firstSequence: UInt64
    public var firstUnacknowledged: UInt64
    /// One more than the highest sequence number seen. A command at or above it is new, which saves
    /// looking up a result.
    public var firstUnused: UInt64
    /// The log time of the last use, accurate to `CatalogLimits.streamTouchInterval`.
    public var lastUsed: Timestamp
}
