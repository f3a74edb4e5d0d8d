import OrderedStorage
import Placement
import Primitives
import Wire

/// Starts checking all of the group's chunks against a new layout, or records that the scan is
/// complete.
@Wire public struct FollowLayout: Command {
    public static let rules = CommandRules(
        tag: 134, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let layout: LayoutVersion
    /// The log index at which the completed scan began, or `nil` when adopting a new layout.
    public private(set) var scannedFrom: LogIndex?
    public private(set) var holderRule: HolderRule = HolderRule()

    public typealias Outcome = LayoutOutcome

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.chunks.enforce(self.holderRule)
        var ledger = try entry.repairLedger()
        guard self.layout >= ledger.layout else { return .layoutChanged(current: ledger.layout) }
        if self.layout > ledger.layout {
            ledger.layout = self.layout
            ledger.scanNeededFrom = entry.index
        } else if let wanted = ledger.scanNeededFrom, let begun = self.scannedFrom, begun >= wanted
        {
            ledger.scanNeededFrom = nil
        }
        entry.setRepairLedger(ledger)
        return .layoutSet(ledger.layout)
    }
}
