import OrderedStorage
import Primitives
import Wire

/// Gives up unused slots, so that the group can import their rows from a backup. See `Restore`.
@Wire public struct VacateSlots: Command {
    public static let rules = CommandRules(
        tag: 174, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    public let slots: SlotRange
    /// The restore's epoch.
    public let epoch: Epoch

    public typealias Outcome = Vacancy

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        let vacancy = try self.vacancy(known, in: entry.view)
        guard vacancy == .vacant else { return vacancy }
        var tally = try entry.view.ownedSlots()
        for case (let slot, .owned(let epoch, let base)) in known {
            let floor = entry.index.rawValue + base
            entry.setOwnership(of: slot, .released(epoch, versionFloor: floor))
            tally.remove(slot)
        }
        entry.put(Tables.ownedSlots.key, tally)
        entry.invalidate(.slots(self.slots))
        return .vacant
    }

    /// Returns whether a restore may replace the slots, whose ownerships are `known`.
    fileprivate func vacancy(
        _ known: [(Slot, SlotOwnership)], in view: CatalogView
    ) throws(StoreError) -> Vacancy {
        let (slots, epoch) = (self.slots, self.epoch)
        guard known.count == slots.count, known.allSatisfy({ $0.1.epoch <= epoch }) else {
            return .slotsBusy
        }
        let owned = known.filter { if case .owned = $0.1 { true } else { false } }
        // A restore may be resumed. It has then either vacated the slots already, or adopted them
        // again in its own epoch.
        if owned.isEmpty { return .vacant }
        if owned.allSatisfy({ $0.1.epoch == epoch }) { return .restored }
        // Every user and team has a drive, and every drive has a bucket row and a root item.
        // A new cluster has only the first administrator's, so any other means that it is in use.
        let drive = UserName.firstAdministrator.drive
        for allowed in [Tables.buckets[drive].name, Tables.itemLocations[drive, .root].name] {
            let cursor = view.scan(allowed.section.family, allowed.section.keys(of: slots))
            while let row = try cursor.next() {
                if row.key != allowed.key { return .inUse }
            }
        }
        return .vacant
    }
}

/// Returns the outcome that `VacateSlots` would have.
@Wire public struct VacancyQuery: Query {
    public static let rules = QueryRules(tag: 174, mayAnswerFromMemory: false)

    @Label("_") public let command: VacateSlots

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Vacancy> {
        .found(try self.command.vacancy(try view.ownerships(of: self.command.slots), in: view))
    }
}
