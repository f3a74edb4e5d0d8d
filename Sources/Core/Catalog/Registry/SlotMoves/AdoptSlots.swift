import OrderedStorage
import Primitives
import Wire

/// Makes the group the owner of slots that either had no owner, or whose rows it has imported in
/// this epoch.
@Wire public struct AdoptSlots: Command {
    public static let rules = CommandRules(
        tag: 160, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    public let slots: SlotRange
    public let epoch: Epoch
    /// The highest index of any version in these slots, as reported by `.slotsReleased`, or 0 if
    /// they had no owner.
    public private(set) var versionFloor: UInt64 = 0
    /// The clock of the group that the rows come from, so that they keep their ages.
    public private(set) var clock: GroupClock?
    /// That group's hold, because a running backup may not know this group yet.
    public private(set) var hold: BackupHold?
    /// That group's rule, because a drain may have ended before this group existed.
    public private(set) var holderRule: HolderRule = HolderRule()
    /// That group's build of the global index.
    public private(set) var indexBuild: IndexBuild?
    /// That group's version, whose formats the rows may have.
    public private(set) var version: ClusterVersion = .release03

    @Wire public enum Outcome: CommandOutcome {
        @Tag(7) case slotsAdopted(Epoch)
        /// The group knows a different epoch for the slots, or is still erasing its old rows of
        /// them.
        @Tag(9) case staleEpoch(Epoch)
        /// The slots had an owner, and the group hasn't imported their rows.
        @Tag(10) case slotsNotImported
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
        entry.delete(Tables.slotImports[self.slots.first])
        // A group keeps only one hold. Another backup's replaces it only if that lasts longer.
        if let hold = self.hold,
            try entry.view.backupHold().map({
                $0.holder != hold.holder && $0.expires < hold.expires
            }) ?? true
        {
            entry.put(Tables.backupHold.key, hold)
        }
        try entry.chunks.enforce(self.holderRule)
        _ = try SetGroupVersion(to: self.version).apply(to: entry)
        try IndexBuild.adopt(from: self.indexBuild, in: entry)
        if let source = self.clock {
            var clock = entry.clock
            clock.adopt(source)
            try entry.setClock(clock)
        }
        try Slots(entry: entry).own(self.slots, in: self.epoch, above: self.versionFloor)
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
        try Slots(entry: entry).own(self.slots, in: self.epoch, above: self.versionFloor)
        return .slotsAdopted(self.epoch)
    }

    /// A version's index has 48 bits. A floor near the maximum would overflow later versions.
    private var isWellFormed: Bool { self.versionFloor < 1 << 47 }
}
