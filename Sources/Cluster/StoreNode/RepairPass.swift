import Catalog
import ChunkProtocol
import Primitives

/// One pass over the copies that a store must create, the most urgent first.
///
/// Each group lists its own pending copies by `CopyPriority`. If the store finished one group
/// before the next, a chunk's last copy in group 2 would wait behind millions in group 1 that have
/// two. So the pass keeps a cursor for each group, and always continues at the most urgent one.
///
/// For example, group 1's page ends at `.margin(1)`, and group 2's at `.margin(0)`. The next pages
/// then come from group 2, until it has reached `.margin(1)` too.
package struct RepairPass {
    /// Copies of one page that are fetched with one call, and so share a sync.
    package struct Batch: Sendable {
        let group: GroupID
        let asOf: LogIndex
        /// The node that is asked first.
        package let source: NodeID?
        package var copies: [PendingCopy] = []

        var bytes: Int { self.copies.reduce(0) { $0 + Int($1.sealedLength) } }
        /// Its share of the `RepairWindow`. A small copy costs a seek.
        var cost: Int { max(self.bytes, self.copies.count * (128 << 10)) }
    }

    /// Where in the order of pending copies a pass begins. Only `all` includes conversions.
    package enum Scope {
        case all
        /// Chunks that have their full margin, and only have to move.
        case moves
        /// Chunks that can't be read from their listed holders.
        case searches

        fileprivate var start: CopyPriority {
            switch self {
            case .all: .start
            case .moves: .margin(2)
            case .searches: .unreadable
            }
        }
    }

    /// The copies that are listed but not started.
    package var batches: ArraySlice<Batch> = []
    /// When the pass restarts, because more urgent chunks may have appeared.
    package var end: Instant
    /// The nodes that did not answer. They are skipped for the rest of the pass, so that they don't
    /// delay other repairs.
    package var silent: Set<NodeID> = []
    /// The listed chunks without any margin. They are looked up only if space is short.
    var urgent: Set<ChunkKey> = []
    let scope: Scope
    /// The unfinished groups and their cursors.
    private var cursors: [(group: GroupID, after: PendingCopyCursor)]

    package init(over groups: [GroupID], until end: Instant, scope: Scope = .all) {
        (self.end, self.scope) = (end, scope)
        self.cursors = groups.map { ($0, PendingCopyCursor(scope.start)) }
    }

    /// The next page to fetch, or `nil` if the pass is complete.
    package var next: (group: GroupID, after: PendingCopyCursor)? {
        self.cursors.min { ($0.after.priority, $0.group) < ($1.after.priority, $1.group) }
    }

    /// Whether more than conversions is left. Otherwise each round begins a new pass, so that no
    /// repair waits for them.
    package var hasRepairs: Bool {
        self.batches.first?.copies.first?.isConversion == false
            || self.cursors.contains { $0.after.priority != .conversion }
    }

    /// Whether repairs are left, but none of a chunk without any margin. Then moves may go first.
    package var canYield: Bool {
        self.hasRepairs
            && !self.batches.contains { $0.copies.contains { self.urgent.contains($0.key) } }
            && !self.cursors.contains { $0.after.priority == .margin(0) }
    }

    /// Returns whether a page may have chunks without any margin, readable or not.
    ///
    /// - Parameter through: The page's end, or `nil` if it is the group's last.
    package static func mayLackMargin(after: PendingCopyCursor, through: PendingCopyCursor?) -> Bool
    {
        let (first, last) = (after.priority, through?.priority ?? .conversion)
        return first <= .margin(0) || (first <= .unreadable && .unreadable <= last)
    }

    /// Divides a page into batches, and advances its group's cursor.
    package mutating func listed(
        _ page: PendingCopyPage, of group: GroupID, isLive: (NodeID) -> Bool
    ) {
        var batches: [Batch] = []
        var open: [NodeID?: Int] = [:]
        // A page that runs into conversions is cut there, since other groups may have repairs.
        // The group's cursor then waits at `.conversion` until it is the most urgent one.
        let isConverting = self.cursors.first { $0.group == group }?.after.priority == .conversion
        let copies = page.copies.items.prefix { isConverting || !$0.isConversion }
        for copy in copies {
            let source = copy.sources.first { !self.silent.contains($0) && isLive($0) }
            if let index = open[source], batches[index].copies.count < CopyChunksRequest.maxChunks,
                batches[index].bytes + Int(copy.sealedLength) <= CopyChunksRequest.maxBytes
            {
                batches[index].copies.append(copy)
            } else {
                open[source] = batches.count
                batches.append(Batch(group: group, asOf: page.asOf, source: source, copies: [copy]))
            }
        }
        self.batches = batches[...]
        let isCut = copies.count < page.copies.items.count
        self.passed(group, through: isCut ? PendingCopyCursor(.conversion) : page.copies.next)
    }

    /// Advances a group's cursor. `nil` finishes the group, after its last page or an error.
    package mutating func passed(_ group: GroupID, through place: PendingCopyCursor?) {
        self.cursors.removeAll { $0.group == group }
        guard let place, self.scope == .all || place.priority != .conversion else { return }
        self.cursors.append((group, place))
    }
}
