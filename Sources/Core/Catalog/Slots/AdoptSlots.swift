package import OrderedStorage
package import Primitives
internal import Wire

/// Makes the group the owner of slots. They either had no owner before, or the group has imported
/// their rows in this epoch.
package struct AdoptSlots: Command {
    package static let rules = CommandRules(
        tag: 160, scope: .dataGroups, proposer: .metaNode, mayRepeat: true)

    package let slots: SlotRange
    package let epoch: Epoch
    /// The greatest index of any version in these slots so far, as `.slotsReleased` reported it. 0
    /// for slots that had no owner.
    package let versionFloor: UInt64

    package init(slots: SlotRange, epoch: Epoch, versionFloor: UInt64 = 0) {
        self.slots = slots
        self.epoch = epoch
        self.versionFloor = versionFloor
    }

    package enum Outcome: CommandOutcome {
        case slotsAdopted(Epoch)
        /// The group knows another epoch of the slots than this command expects, or is still
        /// deleting its old rows of them.
        case staleEpoch(Epoch)
        /// The slots had an owner before, and the group has not imported their rows.
        case slotsNotImported
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        guard let taken = try entry.view.slotImports().first(where: { $0.slots == self.slots })
        else { return try self.adoptFirst(known, in: entry) }
        guard taken.epoch == self.epoch, case .taking = taken.stage else {
            return .staleEpoch(taken.epoch)
        }
        for (_, ownership) in known {
            guard case .released(let epoch, _) = ownership, epoch < self.epoch else {
                return .staleEpoch(ownership.epoch)
            }
        }
        entry.delete(CatalogFamilies.rows, CatalogKeys.slotImport(self.slots))
        try entry.slots.own(self.slots, in: self.epoch, above: self.versionFloor)
        return .slotsAdopted(self.epoch)
    }

    /// Adopts slots that had no owner before, unless the group has adopted them already.
    private func adoptFirst(
        _ known: [(Slot, SlotOwnership)], in entry: OpenEntry
    ) throws(StoreError) -> Outcome {
        for (_, ownership) in known {
            guard case .owned(self.epoch, _) = ownership else {
                return .staleEpoch(ownership.epoch)
            }
        }
        if known.count == self.slots.count { return .slotsAdopted(self.epoch) }
        // Slots in a later epoch had an owner before, so their rows must be imported first.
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
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let slots = try SlotRange(from: &reader)
        let epoch = Epoch(try reader.read())
        let at = reader.offset
        let versionFloor = try reader.read(UInt64.self)
        // The index in a version has 48 bits. A floor near the greatest one would make later
        // versions overflow.
        guard versionFloor < 1 << 47 else { throw .invalid(field: "version floor", offset: at) }
        self.init(slots: slots, epoch: epoch, versionFloor: versionFloor)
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
