import Catalog
import Consensus
import MetaNode
import OrderedStorage
import Primitives

/// The newest state of a group that its surviving replicas can produce. Entries are applied in
/// memory, on top of a state that is only read.
///
/// Any replica's state can be continued with any replica's entries, because the chain hash proves
/// that an entry follows the previous one. Entries beyond the known commit index are applied too:
/// the lost nodes may have committed them, and their chunks were stored before they were proposed.
package struct ReplayedGroup: Sendable {
    package let state: any OrderedReader
    /// The last entry that was applied.
    package let position: LogPosition
    /// Why the state is older than a log says it should be, if it is.
    package private(set) var shortfall: String?

    /// Replays the logs on the best of the states, or on an empty one. Blocking.
    package init(_ group: GroupID, states: [any OrderedReader], logs: [RaftLogTables]) {
        let logs = logs.map { Log(group, $0) }.sorted { $0.end > $1.end }
        let end = logs.first?.end ?? .zero
        let starts = (states + [MemoryStore(families: CatalogFamilies.all)])
            .compactMap { state in Self.applied(in: state).map { (state: state, applied: $0) } }
            .sorted { $0.applied > $1.applied }
        // The state that replays furthest wins, and among equals one that is readable throughout.
        // The newest isn't always it: it may be corrupt, while an older one catches up by the logs.
        var best: (replayed: ReplayedGroup, isIntact: Bool)?
        for start in starts {
            let replayed = ReplayedGroup(group, start.state, from: start.applied, logs)
            let reached = best?.replayed.position ?? .zero
            guard replayed.position >= reached else { continue }
            let isIntact = Self.isIntact(start.state)
            if best == nil || replayed.position > reached || isIntact {
                best = (replayed, isIntact)
            }
            if isIntact, replayed.position >= end { break }
        }
        guard let best else { brokenInvariant("an empty state can be read") }
        self = best.replayed
        if self.position < end {
            self.shortfall =
                "its log ended at entry \(end.index), but "
                + (self.shortfall ?? "entry \(self.position.index.next) is lost")
        } else if self.shortfall == nil, !logs.contains(where: \.isEndKnown) {
            self.shortfall = "no log says where it ended, so later entries may be lost"
        }
    }

    private init(
        _ group: GroupID, _ base: any OrderedReader, from applied: LogPosition, _ logs: [Log]
    ) {
        let (catalog, state) = (Catalog(group: group), OverlayReader(over: base))
        var position = applied
        // A state doesn't record its chain hash, and every log may have lost that entry.
        var previous = logs.lazy.compactMap { $0.anchor(at: applied) }.first
        while let entry = logs.lazy.compactMap({ $0.entry(at: position.index.next) })
            .first(where: { entry in previous.map(entry.follows) ?? (entry.term >= position.term) })
        {
            do { state.append(try catalog.apply(entry, reading: state).batch) } catch {
                self.shortfall = "entry \(entry.index) cannot be applied: \(error)"
                break
            }
            (position, previous) = (entry.position, entry.anchor)
        }
        self.state = state
        self.position = position
    }

    /// Returns the last entry of a state, or `nil` if that is unreadable.
    private static func applied(in state: any OrderedReader) -> LogPosition? {
        do {
            let applied = try CatalogView(state).applied() ?? .start
            return LogPosition(term: applied.term, index: applied.index)
        } catch { return nil }
    }

    private static func isIntact(_ state: any OrderedReader) -> Bool {
        do {
            for family in CatalogFamilies.all {
                let cursor = state.scan(family, .all)
                while try cursor.next() != nil {}
            }
        } catch { return false }
        return true
    }
}

/// One replica's log, in which whatever is unreadable counts as absent.
private struct Log {
    private let group: GroupID
    private let tables: RaftLogTables
    private let metadata: RaftLogTables.Metadata?

    init(_ group: GroupID, _ tables: RaftLogTables) {
        self.group = group
        self.tables = tables
        do { self.metadata = try tables.metadata(of: group) } catch { self.metadata = nil }
    }

    var isEndKnown: Bool { self.metadata != nil }
    /// The last entry that the replica has had, even if it has lost it since.
    var end: LogPosition {
        self.metadata.map { max($0.last.position, $0.hardState.recoveryTarget ?? .zero) } ?? .zero
    }

    func entry(at index: LogIndex) -> Entry? {
        do { return try self.tables.entry(at: index, in: self.group) } catch { return nil }
    }

    func anchor(at position: LogPosition) -> LogAnchor? {
        [.zero, self.metadata?.truncated, self.entry(at: position.index)?.anchor]
            .compactMap { $0 }.first { $0.position == position }
    }
}
