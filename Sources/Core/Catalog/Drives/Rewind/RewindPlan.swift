import Primitives

/// What it takes to return a folder to its state at an earlier time.
///
/// The steps are ordinary commands, so a rewind destroys nothing, and another rewind undoes it.
/// Only items that didn't exist or were deleted at that time go to the trash. An item that was
/// outside the folder stays where it is, and so do the folders that contain it.
public struct RewindPlan: Sendable {
    /// The maximum number of folders, changed files and tombstones that a plan is made from.
    public static let maxItems = 250_000

    /// The steps. Those of one round can run concurrently.
    public private(set) var rounds: [[Step]] = []
    /// What a user should know beforehand, in the order of `Change.Kind`.
    public private(set) var changes: [Change] = []
    /// Whether the trash and versions that the plan adds exceed the drive's `HistoryAllowance`.
    public private(set) var mayEvictHistory = false

    public enum Step: Equatable, Sendable {
        /// Moves, renames or restores an item.
        case move(ItemNumber, to: ItemPath, if: ItemPrecondition)
        case revert(ItemNumber, to: VersionID, if: ItemPrecondition)
        /// Moves an item to the trash. `needsMoves` is set if earlier steps take items out of it.
        case remove(ItemNumber, if: ItemPrecondition, needsMoves: Bool)
    }

    public struct Change: Equatable, Sendable {
        public let kind: Kind
        public let item: ItemNumber

        public enum Kind: CaseIterable, Comparable, Sendable {
            /// The item was permanently deleted.
            case purged
            case movedOut
            /// The item was outside the folder, or in a subfolder that was permanently deleted.
            case movedIn
            /// The file's content at the time was evicted or deleted, or is hidden from the user.
            case versionMissing
            /// Like `versionMissing`, but the file gets the closest earlier version.
            case olderVersion
            case restore, move, revert, remove
        }
    }

    private typealias Place = RewindHistory.Place

    /// Where an item was at the time, considering its ancestors too.
    private enum Fate: Equatable {
        case present(depth: Int)
        case absent
        case outside
    }

    private let history: RewindHistory
    private var fates: [ItemNumber: Fate] = [:]
    /// The places of the items after the steps so far. Items in the trash have none.
    private var places: [ItemNumber: Place] = [:]
    /// The folders that contain, at the start, an item that is not `absent`.
    private var holders: Set<ItemNumber> = []
    private var addedBytes: UInt64 = 0

    public init(_ history: RewindHistory) {
        self.history = history
        self.fates[history.top] = .present(depth: 0)
        let items = history.nodes.keys.sorted()
        for (item, node) in history.nodes where !node.isDeleted { self.places[item] = node.place }
        for item in items where self.resolve(item) != .absent {
            self.holders.formUnion(history.ancestors(of: item))
        }
        // Removals come first, because they free names and quota.
        let unwanted = items.filter { self.isUnwanted($0, keeping: []) }
        self.remove(unwanted.filter { !self.holders.contains($0) })
        self.moveBack(items)
        // These items were outside the folder at the time. Removing a folder that contains one
        // would take it to the trash too, so such folders are kept.
        let strangers = items.filter { self.fates[$0] == .outside && self.isLive($0) }
        let kept = Set(strangers.lazy.flatMap(self.ancestors))
        self.remove(items.filter { self.isUnwanted($0, keeping: kept) })
        self.revert(items.filter { self.depth(of: $0) != nil })
        self.report(strangers)
        self.rounds.removeAll(where: \.isEmpty)
        self.changes.sort { ($0.kind, $0.item) < ($1.kind, $1.item) }
        self.mayEvictHistory = self.addedBytes > history.freeBytes
    }

    /// Returns an item's current path below the folder, or `nil` if it is no longer there.
    public func path(of item: ItemNumber) -> [ItemName]? {
        self.history.path(of: item) { self.history.nodes[$0]?.place }
    }

    /// Returns an item's path below the folder at the time, or `nil` if it wasn't there.
    public func pastPath(of item: ItemNumber) -> [ItemName]? {
        self.history.path(of: item) { self.history.past(of: $0).place }
    }

    // MARK: Steps

    /// Moves items from the top down. Each one's folder is then already in its final place, so no
    /// folder moves into itself.
    ///
    /// A *blocker* is an item that now has the name which another must get back. It goes to the
    /// trash if nothing in it is needed, and is otherwise renamed first. That is how two items that
    /// have swapped names can both return.
    private mutating func moveBack(_ items: [ItemNumber]) {
        var occupants: [ItemLocation: ItemNumber] = [:]
        var levels: [Int: [(item: ItemNumber, target: Place)]] = [:]
        for item in items {
            if let place = self.places[item] { occupants[place.location] = item }
            guard let depth = self.depth(of: item), let target = self.history.past(of: item).place,
                target != self.places[item]
            else { continue }
            levels[depth, default: []].append((item, target))
            self.changes.append(Change(kind: self.isLive(item) ? .move : .restore, item: item))
        }
        for (_, moves) in levels.sorted(by: { $0.key < $1.key }) {
            let blockers = moves.compactMap { item, target in
                occupants.removeValue(forKey: target.location).flatMap {
                    $0 != item && self.places[$0]?.location == target.location ? $0 : nil
                }
            }
            let removable = blockers.filter {
                self.fates[$0] == .absent && !self.holders.contains($0)
            }
            self.remove(removable)
            self.move(
                blockers.compactMap { item in self.places[item].map { (item, $0.aside(item)) } })
            self.move(moves)
        }
    }

    private mutating func move(_ moves: [(item: ItemNumber, target: Place)]) {
        // `MoveItem` accepts no precondition on an item in the trash.
        let steps = moves.map { item, target in
            Step.move(
                item, to: ItemPath(from: target.folder, [target.name]),
                if: self.isLive(item) ? self.isInPlace(item) : .none)
        }
        self.rounds.append(steps)
        for (item, target) in moves { self.places[item] = target }
    }

    private mutating func remove(_ items: [ItemNumber]) {
        var steps: [Step] = []
        for item in items {
            guard let node = self.history.nodes[item] else { continue }
            let needsMoves = self.holders.contains(item)
            let precondition = needsMoves ? self.isInPlace(item) : .change(node.change)
            steps.append(.remove(item, if: precondition, needsMoves: needsMoves))
            self.places[item] = nil
            self.changes.append(Change(kind: .remove, item: item))
            self.addedBytes = self.addedBytes.adding(Int64(clamping: node.bytes))
        }
        self.rounds.append(steps)
    }

    private mutating func revert(_ items: [ItemNumber]) {
        var steps: [Step] = []
        for item in items {
            guard let node = self.history.nodes[item] else { continue }
            switch node.content {
            case .unchanged: break
            case .missing: self.changes.append(Change(kind: .versionMissing, item: item))
            case .version(let version, let replaced, let current):
                steps.append(.revert(item, to: version, if: .version(current)))
                let kind: Change.Kind = self.history.isUndone(replaced) ? .revert : .olderVersion
                self.changes.append(Change(kind: kind, item: item))
                self.addedBytes = self.addedBytes.adding(Int64(clamping: node.bytes))
            }
        }
        self.rounds.append(steps)
    }

    /// Lists the items that can't be put back.
    private mutating func report(_ strangers: [ItemNumber]) {
        for item in strangers {
            guard let folder = self.places[item]?.folder, self.fates[folder] != .outside else {
                continue
            }
            self.changes.append(Change(kind: .movedIn, item: item))
        }
        for (item, tombstone) in self.history.tombstones where self.history.nodes[item] == nil {
            guard !tombstone.row.isFromTrash, self.depth(of: tombstone.folder) != nil else {
                continue
            }
            self.changes.append(Change(kind: tombstone.isPurged ? .purged : .movedOut, item: item))
        }
    }

    // MARK: The tree then, and after the steps so far

    private mutating func resolve(_ item: ItemNumber, depth: Int = 0) -> Fate {
        if let fate = self.fates[item] { return fate }
        // Pages aren't one snapshot, so even a cycle is possible.
        guard self.history.nodes[item] != nil, depth <= CatalogLimits.itemDepth else {
            return .outside
        }
        var fate: Fate
        switch self.history.past(of: item) {
        case .absent: fate = .absent
        case .elsewhere: fate = .outside
        case .at(let place): fate = self.resolve(place.folder, depth: depth + 1)
        }
        if case .present(let above) = fate { fate = .present(depth: above + 1) }
        self.fates[item] = fate
        return fate
    }

    private func depth(of item: ItemNumber) -> Int? {
        if case .present(let depth) = self.fates[item] { depth } else { nil }
    }

    /// Returns the folders above an item, bottom up. They end at the top, or at one in the trash.
    private func ancestors(of item: ItemNumber) -> [ItemNumber] {
        RewindHistory.ancestors(of: item) { self.places[$0] }
    }

    private func isLive(_ item: ItemNumber) -> Bool {
        self.ancestors(of: item).last == self.history.top
    }

    /// Returns whether an item must go to the trash, and its folder doesn't.
    private func isUnwanted(_ item: ItemNumber, keeping kept: Set<ItemNumber>) -> Bool {
        guard self.fates[item] == .absent, !kept.contains(item), self.isLive(item),
            let folder = self.places[item]?.folder
        else { return false }
        return self.depth(of: folder) != nil
            || kept.contains(folder)
                && !self.ancestors(of: item).contains { self.fates[$0] == .outside }
    }

    private func isInPlace(_ item: ItemNumber) -> ItemPrecondition {
        self.places[item].map { .at($0.folder, $0.name, and: .none) } ?? .none
    }
}
