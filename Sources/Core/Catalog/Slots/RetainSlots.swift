import OrderedStorage
import Primitives
import Wire

/// Raises the epoch in which the group owns slots, so that commands from earlier attempts can't
/// release them. Slots that were already released are reclaimed with all their rows. Propose it
/// only after the other group has acknowledged a `ClearImport`, and so can no longer adopt them.
package struct RetainSlots: Command {
    package static let rules = CommandRules(
        tag: 162, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let slots: SlotRange
    package let epoch: Epoch

    package init(slots: SlotRange, epoch: Epoch) {
        self.slots = slots
        self.epoch = epoch
    }

    package enum Outcome: CommandOutcome {
        case slotsRetained(Epoch)
        /// The group knows a later epoch for one of the slots.
        case staleEpoch(Epoch)
        /// The group never owned some of the slots, or is erasing their rows.
        case slotNotOwned(Epoch)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        guard known.count == self.slots.count else { return .slotNotOwned(Epoch(0)) }
        for (_, ownership) in known {
            switch ownership {
            case .owned(let epoch, _): if epoch > self.epoch { return .staleEpoch(epoch) }
            case .released(let epoch, _): if epoch >= self.epoch { return .staleEpoch(epoch) }
            }
        }
        // Rows are erased only after another group has adopted their slots.
        guard try !entry.view.slotDrops().contains(where: { $0.slots.overlaps(self.slots) }) else {
            return .slotNotOwned(self.epoch)
        }
        var floor: UInt64 = 0
        for case (_, .released(_, let versionFloor)) in known { floor = max(floor, versionFloor) }
        try entry.slots.own(self.slots, in: self.epoch, above: floor)
        return .slotsRetained(self.epoch)
    }
}

extension RetainSlots: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(slots: try SlotRange(from: &reader), epoch: Epoch(try reader.read()))
    }
}

extension RetainSlots.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .slotsRetained(let epoch): writer.write(tag: 11) { $0.write(epoch.rawValue) }
        case .staleEpoch(let epoch): writer.write(tag: 9) { $0.write(epoch.rawValue) }
        case .slotNotOwned(let epoch): writer.write(tag: 4) { $0.write(epoch.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 11: self = .slotsRetained(Epoch(try reader.read()))
        case 9: self = .staleEpoch(Epoch(try reader.read()))
        case 4: self = .slotNotOwned(Epoch(try reader.read()))
        default: throw reader.unknownOutcome
        }
    }
}
