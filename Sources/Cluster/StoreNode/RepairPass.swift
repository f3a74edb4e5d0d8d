import Catalog
import ChunkProtocol
import Primitives

/// One pass over a store's pending copies. It always continues in the group whose next chunks have
/// the fewest copies.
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
        case moves
        /// Chunks that can't be read from their listed holders.
        case searches

        fileprivate var start: PendingCopyCursor? {
            switch self {
            case .all: nil
            case .moves: .moves
            case .searches: PendingCopyCursor(copyCount: .max - 1, key: PendingCopyCursor.moves.key)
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
    private var cursors: [(group: GroupID, after: PendingCopyCursor?)]

    package init(over groups: [GroupID], until end: Instant, scope: Scope = .all) {
        (self.end, self.scope) = (end, scope)
        self.cursors = groups.map { ($0, scope.start) }
    }

    /// The next page to fetch, or `nil` if the pass is complete.
    package var next: (group: GroupID, after: PendingCopyCursor?)? {
        self.cursors.min {
            ($0.after?.copyCount ?? 0, $0.group) < ($1.after?.copyCount ?? 0, $1.group)
        }
    }

    /// Whether more than conversions is left. Otherwise each round begins a new pass, so that no
    /// repair waits for them.
    package var hasRepairs: Bool {
        self.batches.first?.copies.first?.isConversion == false
            || self.cursors.contains { $0.after?.copyCount != .max }
    }

    /// Whether copies are left, but none of chunks without any margin.
    package var canYield: Bool {
        self.hasRepairs
            && !self.batches.contains { $0.copies.contains { self.urgent.contains($0.key) } }
            && !self.cursors.contains { $0.after?.copyCount == 1 }
    }

    /// Returns whether a page may have chunks without any margin. Those that can be read come
    /// first, and the others just before the conversions.
    package static func mayLackMargin(after: PendingCopyCursor?, through: PendingCopyCursor?)
        -> Bool
    {
        let (first, last): (UInt8, UInt8) = (after?.copyCount ?? 0, through?.copyCount ?? .max)
        return first <= 1 || first != UInt8.max && last >= UInt8.max - 1
    }

    /// Divides a page into batches, and advances its group's cursor.
    package mutating func listed(
        _ page: PendingCopyPage, of group: GroupID, isLive: (NodeID) -> Bool
    ) {
        var batches: [Batch] = []
        var open: [NodeID?: Int] = [:]
        // A group's conversions are listed again after the repairs of all groups.
        let isTheirTurn = self.cursors.contains { $0.group == group && $0.after?.copyCount == .max }
        let copies = page.copies.items.prefix { isTheirTurn || !$0.isConversion }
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
        self.passed(
            group, through: copies.count < page.copies.items.count ? .conversions : page.copies.next
        )
    }

    /// Advances a group's cursor. `nil` finishes the group, after its last page or an error.
    package mutating func passed(_ group: GroupID, through place: PendingCopyCursor?) {
        self.cursors.removeAll { $0.group == group }
        guard let place, self.scope == .all || place.copyCount != .max else { return }
        self.cursors.append((group, place))
    }
}
