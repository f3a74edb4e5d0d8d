import OrderedStorage
import Primitives
import Wire

/// Erases the rows of slots that another group has adopted, a bounded number per command.
///
/// It is refused with `.staleEpoch` if this group has released the slots in a later epoch. They
/// have then returned and are moving again, and until they are adopted, the rows here are the only
/// copy.
package struct DropRows: Command {
    package static let rules = CommandRules(
        tag: 165, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let slots: SlotRange
    /// The latest epoch in which the other group may have adopted the slots.
    package let epoch: Epoch

    package init(slots: SlotRange, epoch: Epoch) {
        self.slots = slots
        self.epoch = epoch
    }

    package enum Outcome: CommandOutcome {
        /// `isDone` is true once no rows of the slots remain.
        case rowsErased(isDone: Bool)
        /// The group owns one of the slots, released it in a later epoch, or is importing it again.
        case staleEpoch(Epoch)
        /// The group never owned some of the slots.
        case slotNotOwned(Epoch)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var erasure = SlotErasure.beginning
        if let present = try entry.view.slotDrops().first(where: { $0.slots == self.slots }) {
            erasure = present.erasure
        } else {
            let known = try entry.view.ownerships(of: self.slots)
            guard known.count == self.slots.count else { return .slotNotOwned(Epoch(0)) }
            for (_, ownership) in known {
                guard case .released(let epoch, _) = ownership, epoch <= self.epoch else {
                    return .staleEpoch(ownership.epoch)
                }
            }
            // The slots are moving back to this group, so these rows are newly imported.
            if let coming = try entry.view.slotImports()
                .first(where: { $0.slots.overlaps(self.slots) })
            {
                return .staleEpoch(coming.epoch)
            }
        }
        let next = try entry.slotRows.erase(self.slots, from: erasure)
        let key = CatalogKeys.slotDrop(self.slots)
        if let next {
            entry.put(CatalogFamilies.rows, key, SlotDrop(slots: self.slots, erasure: next).row)
        } else {
            entry.delete(CatalogFamilies.rows, key)
        }
        return .rowsErased(isDone: next == nil)
    }
}

extension DropRows: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(slots: try SlotRange(from: &reader), epoch: Epoch(try reader.read()))
    }
}

extension DropRows.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .rowsErased(let isDone): writer.write(tag: 12) { $0.write(isDone) }
        case .staleEpoch(let epoch): writer.write(tag: 9) { $0.write(epoch.rawValue) }
        case .slotNotOwned(let epoch): writer.write(tag: 4) { $0.write(epoch.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 12: self = .rowsErased(isDone: try reader.readBool())
        case 9: self = .staleEpoch(Epoch(try reader.read()))
        case 4: self = .slotNotOwned(Epoch(try reader.read()))
        default: throw reader.unknownOutcome
        }
    }
}
