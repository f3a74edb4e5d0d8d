import Consensus
import Primitives

/// A disk that keeps what was synced, and loses the rest in a crash.
package struct TestDisk {
    package var hardState = HardState.initial
    package var truncated = LogAnchor.zero
    package var entries: [Entry] = []
    /// The state machine's durable applied index.
    package var applied = LogIndex.zero
    /// The chain hashes of lost entries, by index.
    package var lost: [LogIndex: UInt64] = [:]
    package var members: Configuration

    package var last: LogAnchor { self.entries.last?.anchor ?? self.truncated }

    /// Where a candidate's log must end to get this replica's vote after a restart.
    var minCandidatePosition: LogPosition {
        max(self.hardState.recoveryTarget ?? .zero, self.last.position)
    }

    package func anchor(at index: LogIndex) -> LogAnchor? {
        if index == self.truncated.index { return self.truncated }
        guard index > self.truncated.index, index <= self.last.index else { return nil }
        return self.entries[Int(index.rawValue - self.truncated.index.rawValue) - 1].anchor
    }

    package mutating func perform(_ write: LogWrite) {
        if let hardState = write.hardState { self.hardState = hardState }
        guard let first = write.entries.first else { return }
        let kept = Int(first.index.rawValue - self.truncated.index.rawValue) - 1
        self.entries.replaceSubrange(kept..., with: write.entries)
    }

    /// Replaces an entry's payload and recomputes the chain, so that the corruption can't be
    /// detected from this log alone.
    package mutating func tamper(with index: LogIndex) {
        var anchor = self.truncated
        self.entries = self.entries.map { entry in
            let entry = Entry(
                after: anchor, term: entry.term, kind: entry.kind,
                payload: entry.index == index ? Array("other".utf8) : entry.payload)
            anchor = entry.anchor
            return entry
        }
    }

    /// Makes the state machine durable through `index`.
    package mutating func flush(through index: LogIndex) {
        for entry in self.entries where entry.index > self.applied && entry.index <= index {
            if let configuration = entry.configuration { self.members = configuration }
        }
        self.applied = max(self.applied, index)
    }

    package mutating func truncate(through index: LogIndex) {
        guard let anchor = self.anchor(at: index) else { return }
        self.truncated = anchor
        self.entries.removeAll { $0.index <= index }
    }

    /// Drops the entries from `first` on, which must be unapplied. A restart then finds the intact
    /// prefix and the position where the log ended.
    package mutating func loseEntries(from first: LogIndex, isRemembered: Bool = true) {
        guard first > self.applied, first <= self.last.index else { return }
        let end = self.minCandidatePosition
        for entry in self.entries where entry.index >= first {
            self.lost[entry.index] = entry.chain
        }
        self.entries.removeAll { $0.index >= first }
        self.hardState = HardState(
            term: self.hardState.term, vote: self.hardState.vote,
            commit: min(self.hardState.commit, self.last.index),
            recoveryTarget: isRemembered ? end : nil)
    }

    /// Returns whether the disk has, or had before it was damaged, the entry with this chain hash.
    package func held(_ index: LogIndex, _ chain: UInt64?) -> Bool {
        self.truncated.index >= index || self.anchor(at: index)?.chain == chain
            || self.lost[index] == chain
    }

    package func load(_ request: LoadRequest) -> LoadedEntries {
        guard request.from > self.truncated.index,
            let previous = self.anchor(at: LogIndex(request.from.rawValue - 1))
        else { return LoadedEntries(peer: request.peer, from: request.from, outcome: .truncated) }
        var entries: [Entry] = []
        var size = 0
        let start = Int(previous.index.rawValue - self.truncated.index.rawValue)
        for entry in self.entries[start...] where entry.index <= request.through {
            if !entries.isEmpty, size + entry.sizeBytes > request.limitBytes { break }
            entries.append(entry)
            size += entry.sizeBytes
        }
        return LoadedEntries(
            peer: request.peer, from: request.from,
            outcome: .entries(previous: previous, entries))
    }

    package func restore(_ settings: RaftSettings) -> RaftReplica {
        let before = self.anchor(at: self.applied) ?? self.truncated
        var settings = settings
        settings.members = self.members
        return RaftReplica(
            settings: settings, hardState: self.hardState,
            log: RestoredLog(
                truncated: self.truncated, before: before,
                entries: self.entries.filter { $0.index > before.index }),
            applied: self.applied)
    }
}

/// A replica with its disk and pending writes.
package struct TestNode {
    package let settings: RaftSettings
    package var replica: RaftReplica
    package var isUp = true
    package var disk: TestDisk
    package var writes: [LogWrite] = []
    package var applying: [Entry] = []
    /// The snapshots offered to this node.
    package var offered: [SnapshotOffer] = []

    package init(_ settings: RaftSettings) {
        self.settings = settings
        self.disk = TestDisk(members: settings.members)
        self.replica = self.disk.restore(settings)
    }

    package var id: NodeID { self.settings.node }

    package mutating func crash() {
        self.isUp = false
        self.writes.removeAll()
        self.applying.removeAll()
    }

    package mutating func restart() {
        self.isUp = true
        self.replica = self.disk.restore(self.settings)
    }

    /// Installs a snapshot at `anchor` atomically. Returns `false` if the log has since caught up.
    package mutating func install(_ anchor: LogAnchor, _ members: Configuration) -> Bool {
        guard let restart = self.replica.restart(installing: anchor) else { return false }
        self.disk.hardState = restart.hardState
        self.disk.truncated = restart.log.truncated
        self.disk.entries = []
        self.disk.applied = restart.applied
        self.disk.members = members
        self.replica = self.disk.restore(self.settings)
        return true
    }

    /// The disk as it will be once all pending writes complete.
    package var expectedDisk: TestDisk {
        self.writes.reduce(into: self.disk) { $0.perform($1) }
    }
}
