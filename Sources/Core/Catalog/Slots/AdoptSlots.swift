import OrderedStorage
import Primitives
import Wire

/// Makes the group the owner of slots that either had no owner, or whose rows it has imported in
/// this epoch.
package struct AdoptSlots: Command {
    package static let rules = CommandRules(
        tag: 160, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    package let slots: SlotRange
    package let epoch: Epoch
    /// The highest index of any version in these slots, as reported by `.slotsReleased`, or 0 if
    /// they had no owner.
    package let versionFloor: UInt64
    /// The clock of the group that the rows come from, so that they keep their ages.
    package let clock: GroupClock?

    package init(slots: SlotRange, epoch: Epoch, versionFloor: UInt64 = 0, clock: GroupClock? = nil)
    {
        self.slots = slots
        self.epoch = epoch
        self.versionFloor = versionFloor
        self.clock = clock
    }

    package enum Outcome: CommandOutcome {
        case slotsAdopted(Epoch)
        /// The group knows a different epoch for the slots, or is still erasing its old rows of
        /// them.
        case staleEpoch(Epoch)
        /// The slots had an owner, and the group hasn't imported their rows.
        case slotsNotImported
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        guard let pending = try entry.view.slotImports().first(where: { $0.slots == self.slots })
        else { return try self.adoptFirst(known, in: entry) }
        guard pending.epoch == self.epoch, case .importing = pending.stage else {
            return .staleEpoch(pending.epoch)
        }
        for (_, ownership) in known {
            guard case .released(let epoch, _) = ownership, epoch < self.epoch else {
                return .staleEpoch(ownership.epoch)
            }
        }
        entry.delete(CatalogFamilies.rows, CatalogKeys.slotImport(self.slots))
        if let source = self.clock {
            var clock = entry.clock
            clock.adopt(source)
            try entry.setClock(clock)
        }
        try entry.slots.own(self.slots, in: self.epoch, above: self.versionFloor)
        return .slotsAdopted(self.epoch)
    }

    /// Adopts slots that never had an owner. Succeeds if the group has already adopted them.
    private func adoptFirst(
        _ known: [(Slot, SlotOwnership)], in entry: OpenEntry
    ) throws(StoreError) -> Outcome {
        for (_, ownership) in known {
            guard case .owned(self.epoch, _) = ownership else {
                return .staleEpoch(ownership.epoch)
            }
        }
        if known.count == self.slots.count { return .slotsAdopted(self.epoch) }
        // A later epoch means that the slots had an owner, so their rows must be imported first.
        guard known.isEmpty, self.epoch == .firstOfSlots else { return .slotsNotImported }
        try entry.slots.own(self.slots, in: self.epoch, above: self.versionFloor)
        return .slotsAdopted(self.epoch)
    }
}

extension AdoptSlots: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slots)
        writer.write(self.epoch.rawValue)
        writer.write(self.versionFloor)
        writer.writeOptionalMessage(self.clock)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let slots = try SlotRange(from: &reader)
        let epoch = Epoch(try reader.read())
        let at = reader.offset
        let versionFloor = try reader.read(UInt64.self)
        // A version's index has 48 bits. A floor near the maximum would overflow later versions.
        guard versionFloor < 1 << 47 else { throw .invalid(field: "version floor", offset: at) }
        self.init(
            slots: slots, epoch: epoch, versionFloor: versionFloor,
            clock: try reader.readOptionalMessage())
    }
}

extension AdoptSlots.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .slotsAdopted(let epoch): writer.write(tag: 7) { $0.write(epoch.rawValue) }
        case .staleEpoch(let epoch): writer.write(tag: 9) { $0.write(epoch.rawValue) }
        case .slotsNotImported: writer.write(UInt8(10))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 7: self = .slotsAdopted(Epoch(try reader.read()))
        case 9: self = .staleEpoch(Epoch(try reader.read()))
        case 10: self = .slotsNotImported
        default: throw reader.unknownOutcome
        }
    }
}
