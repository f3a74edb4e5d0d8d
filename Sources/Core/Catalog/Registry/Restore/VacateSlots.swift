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
        let vacancy = try entry.view.vacancy(of: self.slots, known, for: self.epoch)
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
}

/// Returns the outcome that `VacateSlots` would have.
@Wire public struct VacancyQuery: Query {
    public static let rules = QueryRules(tag: 174, mayAnswerFromMemory: false)

    @Label("_") public let command: VacateSlots

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Vacancy> {
        let slots = self.command.slots
        return .found(
            try view.vacancy(of: slots, try view.ownerships(of: slots), for: self.command.epoch))
    }
}
