import OrderedStorage
import Primitives
import Wire

/// Moves and deletes items all at once, or not at all.
///
/// Moves that take each other's names can't be sent one by one. Swapping `a` and `b` would need a
/// third name, which other users would see, and which would stay if the client failed halfway.
///
/// `Rearrangement` checks every change against the state before, and that the end state is a tree.
/// Then the items leave their folders from the bottom up, and arrive from the top down. Sums thus
/// only ever pass through folders that are in their place. For example, to turn `a/b` into `b/a`:
///
///     b leaves a, a leaves the root, b arrives in the root, a arrives in b
///
/// Items keep their numbers: no step is taken for an `AtomicSave`.
@Wire public struct RearrangeItems: DriveCommand, SubjectCommand {
    public static let rules = CommandRules(
        tag: 330, scope: .dataGroups, proposer: .edge, grows: true)
    public static let maxChanges = 1_000

    /// A move, or a deletion if it has no target.
    @Wire public struct Change: WireMessage, Equatable {
        @Label("_") public let item: ItemNumber
        /// An existing folder, the folders to create in it, and the item's new name.
        @Label("to") public private(set) var target: ItemPath?
        public private(set) var precondition: ItemPrecondition = .none
        /// A move's condition, which compares the readers before the command with those after it.
        public private(set) var readers: ReadersCondition?
        /// A deletion's condition. See `DeleteItem.requiresUnshared`.
        public private(set) var requiresUnshared = false
    }

    @Label("_") @Limit(Self.maxChanges) public let changes: [Change]
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    @Wire public enum Outcome: CommandOutcome {
        /// The items' new states, in the order of the changes.
        @Tag(248) @Limit(RearrangeItems.maxChanges) case itemsRearranged([LocatedItem])
        /// Nothing has changed. Carries the refusals of the changes at fault, by their index.
        @Tag(249) @Limit(RearrangeItems.maxChanges) case changesRefused([UInt16: DriveRefusal])
    }

    public var grows: Bool { self.changes.contains { $0.target != nil } }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        .changesRefused(
            Dictionary(uniqueKeysWithValues: self.changes.indices.map { (UInt16($0), reason) }))
    }

    public func apply(to tree: DriveTree) throws -> Outcome {
        // Each item needs its own change number, and a log entry has only a limited supply.
        guard tree.entry.hasVersions(for: self.changes.count) else {
            throw DriveRefusal.limitReached
        }
        let plan = try Rearrangement(self, in: tree)
        guard plan.refusals.isEmpty else { return .changesRefused(plan.refusals) }
        var outcomes: [Int: DriveOutcome] = [:]
        for step in plan.bottomUp {
            let (item, folders) = try self.find(step.change.item, for: step, in: tree)
            guard step.change.target == nil else {
                try tree.detach(item, of: folders)
                continue
            }
            tree.entry.takeNextVersion()
            let deleted = try tree.delete(item, in: folders, by: self.subject.user)
            outcomes[step.index] = try tree.report(
                deleted, in: folders, for: self.subject, as: .deleted)
        }
        let arrivals = plan.movesTopDown
        var detached = Set(arrivals.map(\.change.item))
        for step in arrivals {
            tree.entry.takeNextVersion()
            outcomes[step.index] = try self.attach(step, among: detached, in: tree)
            detached.remove(step.change.item)
        }
        var items: [LocatedItem] = []
        for index in self.changes.indices {
            guard case .itemChanged(var located)? = outcomes[index] else {
                brokenInvariant("a change that wasn't refused has an item")
            }
            // Other items may have arrived in a folder after it did.
            if located.item.isFolder, let item = try tree.view.item(located.item.number) {
                located.item = item
            }
            items.append(located)
        }
        return .itemsRearranged(items)
    }

    private func attach(
        _ step: Rearrangement.Step, among detached: Set<ItemNumber>, in tree: DriveTree
    ) throws(StoreError) -> DriveOutcome {
        guard let target = step.change.target, let name = target.names.last else {
            brokenInvariant("a move without a name must be refused earlier")
        }
        try self.vacate(target.names[0], in: target.start, among: detached, in: tree)
        let (item, above) = try self.find(step.change.item, for: step, in: tree)
        // The height is known only now that the items which leave the folder have left.
        guard step.depth + item.height <= CatalogLimits.itemDepth else {
            throw self.abortAsTooDeep(step, in: tree)
        }
        // An earlier move may have created some of the folders.
        let place = try tree.view.find(ItemPath(from: target.start, target.names.dropLast()))
        let folders = try tree.createFolders(place.missing, in: place.items, by: self.subject.user)
        return try MoveItem.attach(
            item, from: above, as: name, in: folders, origin: step.origin, by: self.subject, tree)
    }

    /// Frees a name if a detached item still has it.
    ///
    /// That item's row must stay readable, since its contents are found through it. So it gets a
    /// random name, which it loses again before the command ends.
    private func vacate(
        _ name: ItemName, in folder: ItemNumber, among detached: Set<ItemNumber>, in tree: DriveTree
    ) throws(StoreError) {
        guard let occupant = try tree.view.item(at: .child(of: folder, key: name.key)),
            detached.contains(occupant.number)
        else { return }
        var aside = occupant
        while try tree.view.item(at: aside.location) != nil {
            aside.name = ItemName(String(tree.entry.randomNumber(), radix: 36)) ?? aside.name
        }
        tree.replace(occupant, with: aside)
    }

    /// Reads an item and its ancestors as they are now.
    private func find(
        _ number: ItemNumber, for step: Rearrangement.Step, in tree: DriveTree
    ) throws(StoreError) -> (item: Item, folders: [Item]) {
        let found = try tree.view.find(ItemPath(from: number))
        // The item exists, but the folder that it has left may have moved further down.
        guard let item = found.item else { throw self.abortAsTooDeep(step, in: tree) }
        return (item, found.folders)
    }

    private func abortAsTooDeep(_ step: Rearrangement.Step, in tree: DriveTree) -> StoreError {
        let outcome = Outcome.changesRefused([UInt16(step.index): .tooDeep])
        return tree.entry.abort(with: CommandResult(outcome))
    }
}
