package import OrderedStorage
package import Placement
package import Primitives
internal import Wire

/// Makes the group compare all of its chunks with a new layout, or records that this is done.
package struct FollowLayout: Command {
    package static let rules = CommandRules(
        tag: 134, scope: .dataGroups, proposer: .leader, mayRepeat: true)

    package let layout: LayoutVersion
    /// The log index at which a finished walk over all chunks began. Nil if the group begins to follow the
    /// layout.
    package let walkedFrom: LogIndex?

    package init(layout: LayoutVersion, walkedFrom: LogIndex? = nil) {
        self.layout = layout
        self.walkedFrom = walkedFrom
    }

    package typealias Outcome = LayoutOutcome

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var ledger = try entry.repairLedger()
        guard self.layout >= ledger.layout else { return .layoutChanged(current: ledger.layout) }
        if self.layout > ledger.layout {
            ledger.layout = self.layout
            ledger.walkWantedFrom = entry.position.index
        } else if let wanted = ledger.walkWantedFrom, let begun = self.walkedFrom, begun >= wanted {
            ledger.walkWantedFrom = nil
        }
        entry.setRepairLedger(ledger)
        return .layoutSet(ledger.layout)
    }
}

extension FollowLayout: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.layout.rawValue)
        writer.writeOptional(self.walkedFrom) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            layout: LayoutVersion(try reader.read()),
            walkedFrom: try reader.readOptional { (reader) throws(FormatError) in
                LogIndex(try reader.read())
            })
    }
}
