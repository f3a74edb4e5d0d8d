import OrderedStorage
import Primitives

/// Checks the changes of a `RearrangeItems`, and orders them. It writes nothing.
///
/// Only a change that is at fault gets a refusal. If `a` and `b` swap names and `a` has changed,
/// `b` isn't told that its name is taken.
struct Rearrangement {
    /// A change whose item exists, and whose permissions, preconditions and locks allow it.
    struct Step {
        let index: Int
        let change: RearrangeItems.Change
        /// The item and its ancestors before the command.
        let origin: FoundPath
        /// The number of a moved item's ancestors after the command.
        fileprivate(set) var depth = 0
    }

    /// An existing folder, and the keys of a path below it.
    private struct Place: Hashable {
        let folder: ItemNumber
        let keys: [[UInt8]]
    }

    private enum Claim: Equatable {
        case item
        case newFolder(spelling: [UInt8])
    }

    private let tree: DriveTree
    private let subject: Subject
    /// The items that the changes name, including those of refused changes.
    private var leaving: Set<ItemNumber> = []
    private var steps: [ItemNumber: Step] = [:]
    /// The folders that have been read, as they were before the command.
    private var folders: [ItemNumber: Item] = [:]
    /// The destinations in which the subject has been found to be allowed to add items.
    private var destinations: Set<ItemNumber> = []
    private var claims: [Place: Claim] = [:]
    private(set) var refusals: [UInt16: DriveRefusal] = [:]

    init(_ command: RearrangeItems, in tree: DriveTree) throws {
        (self.tree, self.subject) = (tree, command.subject)
        for (index, change) in command.changes.enumerated() {
            do { try self.admit(change, at: index) } catch let refusal as DriveRefusal {
                self.refusals[UInt16(index)] = refusal
            }
        }
        for step in self.steps.values.sorted(by: { $0.index < $1.index }) {
            do { try self.checkEndState(of: step) } catch let refusal as DriveRefusal {
                self.refusals[UInt16(step.index)] = refusal
            }
        }
    }

    /// All steps, each before those of its former ancestors.
    var bottomUp: [Step] {
        self.steps.values.sorted {
            ($1.origin.folders.count, $0.index) < ($0.origin.folders.count, $1.index)
        }
    }

    /// The moves, each after those of its new ancestors.
    var movesTopDown: [Step] {
        self.steps.values.filter { $0.change.target != nil }
            .sorted { ($0.depth, $0.index) < ($1.depth, $1.index) }
    }

    // MARK: The state before

    private mutating func admit(_ change: RearrangeItems.Change, at index: Int) throws {
        let (view, subject) = (self.tree.view, self.subject)
        // The earlier change of the same item would make this one's view of it outdated.
        guard self.leaving.insert(change.item).inserted else { throw DriveRefusal.changed }
        let origin = try view.find(ItemPath(from: change.item))
        guard let item = origin.item, origin.isPresent else { throw DriveRefusal.noSuchItem }
        try view.requireRemovable(item, from: origin.folders, by: subject)
        guard change.precondition.holds(for: item) else { throw DriveRefusal.changed }
        if change.requiresUnshared, try self.tree.hasShareOrLink(item) { throw DriveRefusal.shared }
        if let target = change.target { try self.admit(destination: target.start) }
        guard try self.tree.locks.view.allowsRemoving(origin.items, by: subject) else {
            throw DriveRefusal.locked
        }
        self.steps[change.item] = Step(index: index, change: change, origin: origin)
    }

    private mutating func admit(destination number: ItemNumber) throws {
        if self.destinations.contains(number) { return }
        let folder = try self.tree.view.require(
            ItemPath(from: number), for: self.subject, as: .editor)
        guard folder.item.isFolder else { throw DriveRefusal.wrongKind }
        guard try self.tree.locks.allowsWriting(folder.path.items, by: self.subject) else {
            throw DriveRefusal.locked
        }
        for item in folder.path.items { self.folders[item.number] = item }
        self.destinations.insert(number)
    }

    // MARK: The state after

    private mutating func checkEndState(of step: Step) throws {
        guard let target = step.change.target else { return }
        try self.claim(target)
        guard let (folders, depth) = try self.ancestors(of: step.change.item, at: target) else {
            return
        }
        self.steps[step.change.item]?.depth = depth
        try self.tree.readers.require(step.change.readers, from: step.origin.folders, to: folders)
    }

    /// Reserves the names of an item and of its new folders. Moves may share a new folder.
    private mutating func claim(_ target: ItemPath) throws {
        guard let first = target.names.first else { throw DriveRefusal.nameTaken }
        if let occupant = try self.tree.view.item(at: .child(of: target.start, key: first.key)),
            !self.leaving.contains(occupant.number)
        {
            throw DriveRefusal.nameTaken
        }
        var keys: [[UInt8]] = []
        for name in target.names {
            keys.append(name.key)
            let claim: Claim =
                keys.count == target.names.count ? .item : .newFolder(spelling: Array(name.utf8))
            let place = Place(folder: target.start, keys: keys)
            if let other = self.claims[place], other != claim || claim == .item {
                throw DriveRefusal.nameTaken
            }
            self.claims[place] = claim
        }
    }

    /// Returns the existing folders that will be above a moved item, from the root down, and their
    /// number with the new ones.
    ///
    /// - Returns: `nil` if that depends on another change, which is at fault.
    private func ancestors(
        of item: ItemNumber, at target: ItemPath
    ) throws(DriveRefusal) -> (folders: [Item], depth: Int)? {
        var chain: [Item] = []
        var (next, depth) = (target.start, target.names.count - 1)
        while next != .none {
            if next == item { throw .insideItself }
            guard let folder = self.folders[next], !chain.contains(where: { $0.number == next })
            else { return nil }
            chain.append(folder)
            depth += 1
            if depth > CatalogLimits.itemDepth { throw .tooDeep }
            guard self.leaving.contains(next) else {
                next = folder.folder
                continue
            }
            guard let step = self.steps[next] else { return nil }
            guard let place = step.change.target else { throw .folderGone }
            (next, depth) = (place.start, depth + place.names.count - 1)
        }
        return (chain.reversed(), depth)
    }
}
