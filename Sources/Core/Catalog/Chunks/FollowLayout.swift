import OrderedStorage
import Placement
import Primitives
import Wire

/// Starts checking all of the group's chunks against a new layout, or records that the scan is
/// complete.
package struct FollowLayout: Command {
    package static let rules = CommandRules(
        tag: 134, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let layout: LayoutVersion
    /// The log index at which the completed scan began, or `nil` when adopting a new layout.
    package let scannedFrom: LogIndex?

    package init(layout: LayoutVersion, scannedFrom: LogIndex? = nil) {
        self.layout = layout
        self.scannedFrom = scannedFrom
    }

    package typealias Outcome = LayoutOutcome

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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

extension FollowLayout: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.layout.rawValue)
        writer.writeOptional(self.scannedFrom) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            layout: LayoutVersion(try reader.read()),
            scannedFrom: try reader.readOptional { (reader) throws(FormatError) in
                LogIndex(try reader.read())
            })
    }
}
