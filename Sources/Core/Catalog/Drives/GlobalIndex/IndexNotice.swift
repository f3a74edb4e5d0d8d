import OrderedStorage
import Primitives
import Wire

/// A message to a list's group that a row has gained or lost an entry. The row's group keeps it
/// until the list's group has recorded it, and a later one for the same entry replaces it.
@Wire public struct IndexNotice: WireMessage, Equatable {
    /// The most notices or entries in a command. They may have a kilobyte each.
    public static let maxPerCommand = 128

    @Label("_") public let entry: GlobalEntry
    public let isListed: Bool
    /// The slot of the row.
    @Label("from") public let source: Slot
    @Label("at") public let change: VersionID

    var key: RowKey<Self> { Tables.indexNotices[self.source, self.entry.rowKey.bytes] }

    /// Returns up to `limit` undelivered notices from the slots that the group owns.
    public static func queued(after last: Self?, limit: Int, in view: CatalogView)
        throws(StoreError) -> [Self]
    {
        try view.ownedValues(
            Tables.indexNotices.all.from(last.map { $0.key.bytes + [0] }), limit: limit)
    }
}

/// The outcome of a command on entries in several slots.
public enum IndexOutcome: UInt8, CommandOutcome {
    case indexUpdated = 122
    /// The group doesn't own some of the slots. The others were updated.
    case slotsMoved = 123
}

extension GlobalIndex {
    /// Calls `update` for each element whose slot the group owns.
    fileprivate func update<Element>(
        _ elements: [Element], in slot: (Element) -> Slot,
        _ update: (Element) throws(StoreError) -> Void
    ) throws(StoreError) -> IndexOutcome {
        var outcome = IndexOutcome.indexUpdated
        for element in elements {
            if try self.entry.enter(slot(element)) {
                try update(element)
            } else {
                outcome = .slotsMoved
            }
        }
        return outcome
    }
}

/// Adds entries that expire unless a notice confirms them. See `GlobalIndex`.
@Wire public struct PreregisterEntries: Command {
    public static let rules = CommandRules(
        tag: 122, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") @Limit(IndexNotice.maxPerCommand) public let entries: [GlobalEntry]

    public func apply(to entry: OpenEntry) throws(StoreError) -> IndexOutcome {
        try entry.globalIndex.update(self.entries, in: \.list.slot, entry.globalIndex.preregister)
    }
}

/// Applies notices to their lists.
@Wire public struct RecordIndexNotices: Command {
    public static let rules = CommandRules(
        tag: 123, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    @Label("_") @Limit(IndexNotice.maxPerCommand) public let notices: [IndexNotice]

    public func apply(to entry: OpenEntry) throws(StoreError) -> IndexOutcome {
        try entry.globalIndex.update(self.notices, in: \.entry.list.slot, entry.globalIndex.record)
    }
}

/// Deletes notices that their lists' groups have recorded.
@Wire public struct ConfirmIndexNotices: Command {
    public static let rules = CommandRules(
        tag: 124, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") @Limit(IndexNotice.maxPerCommand) public let notices: [IndexNotice]

    public func apply(to entry: OpenEntry) throws(StoreError) -> IndexOutcome {
        try entry.globalIndex.update(self.notices, in: \.source) { (notice) throws(StoreError) in
            // A newer notice may have replaced this one.
            if try entry.view.get(notice.key) == notice { entry.delete(notice.key) }
        }
    }
}
