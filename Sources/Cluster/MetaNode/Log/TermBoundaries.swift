import Consensus
import OrderedStorage
import Primitives
import Wire

/// A committed entry at the edge of a term, whose anchor is kept when the log is truncated.
///
/// Two histories fork where one of them begins a term, so these few anchors let `HistoryCheck` tell
/// them apart long after the entries are gone.
struct TermBoundary {
    /// The raw values are stored.
    enum Place: UInt8 {
        case first = 0
        /// Two leaders of the same term begin with the same empty entry, and differ only after it.
        case second = 1
        case last = 2
    }

    let group: GroupID
    let place: Place
    let anchor: LogAnchor

    /// The boundaries follow the entries of all groups in the family `log`.
    static func keys(of group: GroupID) -> KeyRange {
        KeyRange(prefix: RaftLogTables.key(GroupID(.max)) + RaftLogTables.key(group))
    }

    /// The key has only the term's low byte, which bounds the rows of a group.
    func add(to batch: inout WriteBatch) {
        let suffix = [UInt8(truncatingIfNeeded: self.anchor.term.rawValue), self.place.rawValue]
        batch.put(RaftLogTables.log, Self.keys(of: self.group).start + suffix, self.anchor.encoded)
    }

    /// Returns the anchors of a group's boundaries, in no particular order. Blocking.
    static func anchors(of group: GroupID, in tables: RaftLogTables) throws -> [LogAnchor] {
        let cursor = tables.store.scan(RaftLogTables.log, Self.keys(of: group))
        var anchors: [LogAnchor] = []
        while let pair = try cursor.next() { anchors.append(try LogAnchor(decoding: pair.value)) }
        return anchors
    }
}

extension GroupDriver {
    /// Returns the boundaries that applying an entry reveals. The replica must not know of that
    /// yet, or it may have dropped the previous entry from memory.
    func boundaries(at index: LogIndex) -> [TermBoundary] {
        guard let anchor = self.replica.anchor(at: index),
            let previous = self.replica.anchor(at: LogIndex(index.rawValue - 1))
        else { return [] }
        guard previous.term != anchor.term else {
            guard previous.index == self.membership.termStart else { return [] }
            return [TermBoundary(group: self.group, place: .second, anchor: anchor)]
        }
        self.membership.termStart = index
        return [
            TermBoundary(group: self.group, place: .last, anchor: previous),
            TermBoundary(group: self.group, place: .first, anchor: anchor),
        ]
    }
}
