// SyncPlan decides what a sync client does. It performs no I/O of its own.
//
// `SyncTrees` holds three trees: the local folder, the remote folder, and the last state on which
// they agreed. Comparing each side with the third tells which side has changed. `Planner` turns the
// differences into operations, and SyncTrees+Outcomes.swift records their results. `SyncRules` and
// `IgnoreRules` say what is not synced. `SyncCore` and `ShareCore` decide when to scan, plan,
// commit and act. ops/design/sync.md explains the design.

import Primitives

/// Derives operations from the three trees.
///
/// A plan is one layer of the work: it contains what doesn't depend on anything else. The caller
/// runs the steps, records their outcomes, updates the remote tree, and plans again.
public struct Planner {
    /// What a decision depends on besides the trees.
    @Memberwise public struct Context {
        public var isWritable: Bool
        /// The server's clock.
        public var now: Timestamp
        /// The name that labels conflict copies of local edits.
        public var user: String
        /// The name of this device, which labels the conflict copies that it creates.
        public var device = ""
        /// The entries with an operation in progress, which the planner leaves alone.
        public var busy: Set<EntryID> = []
        /// Returns whether an entry must wait, for example until its file is quiet.
        public var isHeld: (EntryID) -> Bool = { _ in false }
        /// Whether the last scan has got through everything that was marked for it.
        public var hasScannedAll = true
        /// Returns whether a local deletion is sent only after an upload that has its content.
        public var awaitsUpload: (EntryID) -> Bool = { _ in false }
        /// Returns whether an entry's change can't be sent until the user does something.
        public var isStuck: (EntryID) -> Bool = { _ in false }
        /// Returns whether the user has confirmed a folder's move that was held.
        public var isConfirmed: (EntryID) -> Bool = { _ in false }
    }

    /// The next thing to do about an entry.
    enum Decision {
        /// No work is needed, or none is possible until a scan, the feed or a timer changes that.
        case nothing
        case run(Operation)
        /// Changes the trees, after which all entries are decided again.
        case record(Record)
        /// Another entry must change first. Entries that wait in a circle go to `resolve`.
        case wait(for: EntryID, Dependency)
        /// A local change can't be sent, because the user may only view the folder.
        case readOnly
        /// A move would take along items that the user can't see on this device.
        case needsConfirmation
    }

    /// A change to the trees that needs no operation.
    enum Record {
        /// The sides agree on more than the synced tree says.
        case synced(EntryID, TreeNode)
        /// A deletion is complete, or is overruled.
        case unsynced(EntryID)
        /// The changes that were sent have not been applied, and are no longer needed.
        case unsent(EntryID)
        /// A download has failed or was interrupted. The local content shows if it was installed.
        case downloadEnded(EntryID)
        /// A local entry and a new remote one are the same item.
        case paired(EntryID, remote: EntryID)
    }

    /// What an entry needs from the one that it waits for.
    enum Dependency: Equatable {
        /// Its name on a side.
        case name(Side)
        /// That it reaches its final place, so that a folder can move below it on a side.
        case ancestor(Side)
        /// That it is created, deleted or moved out.
        case completion
        /// That it leaves the folders on the server that it has left on the disk.
        case unsentMove
        /// That the server gets its deletion, edit or move, so that a folder can move without it.
        case unshownContent
    }

    /// A pass settles at least one more level of folders.
    private static let maxPasses = 4 * SyncTrees.maxDepth
    /// With more renames that wait for each other, all of them use temporary names.
    private static let maxChainedRenames = 64
    private static let maxConsecutiveNames = 16

    let trees: SyncTrees
    let context: Context
    let unshown = Unshown()
    /// The busy entries that are being created under a name that they no longer have on the disk,
    /// by that name's folder and folded form.
    private(set) var renamedCreations: [EntryID: [[UInt8]: EntryID]] = [:]

    public init(_ trees: SyncTrees, _ context: Context) {
        self.trees = trees
        self.context = context
        for id in context.busy {
            guard let entry = trees[id], let place = entry.sent.last?.place,
                entry.remote == nil, place != entry.local?.place
            else { continue }
            let other = self.renamedCreations[place.parent]?[FoldedName.of(place.name)]
            self.renamedCreations[place.parent, default: [:]][FoldedName.of(place.name)] =
                min(id, other ?? id)
        }
    }

    /// Records in the synced tree what the sides agree on, and returns what can be done next.
    ///
    /// It takes time proportional to the number of entries that differ.
    @_spi(Testing) public func plan() -> Plan {
        self.trees.moved = self.trees.moved.reviewed(in: self.trees)
        self.trees.overruleCrossedMoves(hasScannedAll: self.context.hasScannedAll)
        for _ in 0..<Self.maxPasses {
            guard var plan = self.pass() else { continue }
            // It runs alone, since another step might take its name or delete its folder.
            if let step = self.returnStep { plan.steps = [step] }
            return plan
        }
        return Plan()
    }

    /// Records what the sides agree on, although the remote tree may lack the outcomes of the
    /// changes that were sent. A temporary name is never the user's.
    @_spi(Testing) public static func recordAgreements(in trees: SyncTrees) {
        for id in trees.openIDs where trees[id]?.isMoved(on: .local) == true {
            guard let place = trees[id]?.local?.place, Self.entry(movedAsideAs: place.name) == id
            else { continue }
            trees.didMoveLocal(id, to: place, isAside: false)
        }
        let sent = Set(trees.openIDs.filter { trees[$0]?.sent.isEmpty == false })
        let context = Context(
            isWritable: true, now: Timestamp(milliseconds: 0), user: "", busy: sent)
        // The moves that cross those of these folders may be yet to come from the feed.
        // Nor has a scan been asked to look at the items that have an origin.
        let (folders, origins) = (trees.crossedMoves.folders, trees.crossedMoves.origins)
        _ = Planner(trees, context).plan()
        trees.crossedMoves.folders.formUnion(folders)
        trees.crossedMoves.origins.merge(origins) { new, _ in new }
    }

    /// Returns whether a step from an earlier plan is still the right one.
    @_spi(Testing) public func isCurrent(_ step: Step) -> Bool {
        guard !self.context.busy.contains(step.id), !self.context.isHeld(step.id),
            let entry = self.trees[step.id]
        else { return false }
        if step == self.returnStep { return true }
        switch self.decide(entry) {
        case .run(let operation): return operation == step.operation
        case .wait:
            return [Side.local, .remote].contains { self.moveAside(entry.id, on: $0) == step }
                || self.stage(entry.id) == step
        case .nothing, .record, .readOnly, .needsConfirmation: return false
        }
    }

    /// Decides about each entry. Returns `nil` if that has changed the trees.
    private func pass() -> Plan? {
        var plan = Plan()
        var waits: [(id: EntryID, target: EntryID, dependency: Dependency)] = []
        var hasRecorded = false
        self.unshown.forget()
        for id in self.trees.openIDs where !self.context.busy.contains(id) {
            guard let entry = self.trees[id], !entry.isSettled else { continue }
            switch self.decide(entry) {
            case .nothing: break
            case .run(let operation):
                if !self.context.isHeld(id) {
                    plan.steps.append(Step(id: id, operation: operation))
                }
            case .record(let record):
                self.trees.apply(record)
                hasRecorded = true
            case .wait(let target, let dependency): waits.append((id, target, dependency))
            case .readOnly: plan.readOnly.append(id)
            case .needsConfirmation: plan.heldMoves.append(id)
            }
        }
        guard !hasRecorded else { return nil }
        // A move that waits for a file that can't be read, for example, would wait in silence.
        let waiting = Set(waits.map(\.id))
        for (id, target, dependency) in waits where dependency == .unshownContent {
            if !waiting.contains(target), self.context.isStuck(target) { plan.heldMoves.append(id) }
        }
        // A chain of renames would take one plan for each link.
        let blocked = waits.filter { $0.dependency == .name(.local) }
        let links = Set(blocked.map(\.id)).intersection(blocked.map(\.target))
        var asides: [Step] = []
        if links.count > Self.maxChainedRenames {
            asides = links.sorted().compactMap { self.moveAside($0, on: .local) }
            waits.removeAll { links.contains($0.id) }
        }
        for cycle in Self.cycles(waits.map { ($0.id, $0.target) }) {
            switch self.resolve(cycle.map { waits[$0] }) {
            case .step(let step): asides.append(step)
            case .record(let record):
                self.trees.apply(record)
                hasRecorded = true
            case nil: break
            }
        }
        plan.steps = asides.reversed().filter { !self.context.isHeld($0.id) } + plan.steps
        return hasRecorded ? nil : plan
    }

    // MARK: Cycles

    private enum Resolution {
        case step(Step)
        case record(Record)
    }

    /// Returns the cycles of a graph with at most one edge from each entry, as indices of edges.
    private static func cycles(_ edges: [(from: EntryID, to: EntryID)]) -> [[Int]] {
        var unvisited = Dictionary(uniqueKeysWithValues: edges.enumerated().map { ($1.from, $0) })
        var cycles: [[Int]] = []
        for edge in edges {
            var (path, current) = ([Int](), edge.from)
            while let index = unvisited.removeValue(forKey: current) {
                path.append(index)
                current = edges[index].to
            }
            if let start = path.firstIndex(where: { edges[$0].from == current }) {
                cycles.append(Array(path[start...]))
            }
        }
        return cycles
    }

    /// Breaks a cycle of entries that wait for each other. Since each tree is acyclic, it involves
    /// a name or a local move.
    private func resolve(
        _ cycle: [(id: EntryID, target: EntryID, dependency: Dependency)]
    ) -> Resolution? {
        // Entries that swap names need a temporary one.
        for case (_, let holder, .name(let side)) in cycle {
            if let step = self.moveAside(holder, on: side) { return .step(step) }
        }
        // An upload and a move that wait for each other need a place where both are safe. The
        // item with the unsent move is the best choice, since it takes its contents along.
        let movers = cycle.filter { $0.dependency == .unsentMove }
        if !movers.isEmpty || cycle.contains(where: { $0.dependency == .unshownContent }) {
            for edge in movers + cycle {
                if let step = self.stage(edge.target) { return .step(step) }
            }
        }
        // Otherwise folders were moved into each other, and the move that reached the server
        // stands. Calling the local place synced makes the remote one look like a move back.
        for (id, _, _) in cycle {
            guard let entry = self.trees[id], entry.isMoved(on: .local),
                !entry.isMoved(on: .remote),
                var synced = entry.synced, let local = entry.local, entry.remote != nil
            else { continue }
            synced.place = local.place
            return .record(.synced(id, synced))
        }
        return nil
    }

    /// Returns the step that gives an entry a temporary name on `side`, by default in its folder.
    func moveAside(_ id: EntryID, on side: Side, into folder: EntryID? = nil) -> Step? {
        guard let entry = self.trees[id], let place = entry[side]?.place else { return nil }
        let free = self.freePlace(for: id, in: folder ?? place.parent) {
            ConflictName.adding(
                Self.temporaryLabel(id) + "\($0)", to: place.name, isFolder: entry.isFolder)
        }
        return Step(id: id, operation: .move(side, to: free))
    }

    private static func temporaryLabel(_ id: EntryID) -> String { "moving \(id.rawValue)-" }

    /// Returns whether a name looks like one that any device gives an item between two moves.
    public static func isTemporary(name: String) -> Bool {
        name.containsByte("(") && self.entry(movedAsideAs: name) != nil
    }

    /// Returns the entry whose temporary name this is, unless another device has chosen it.
    public static func entry(movedAsideAs name: String) -> EntryID? {
        let label = name.splitBytes(separator: "(").last { $0.hasPrefix("moving ") }
        let number = label.flatMap { UInt64($0.dropFirst("moving ".count).prefix { $0 != "-" }) }
        return number.map { EntryID(rawValue: $0) }
    }

    /// Returns the first of the numbered names that is free on both sides, or that `accepts` takes.
    func freePlace(
        for id: EntryID, in folder: EntryID,
        accepting accepts: (SyncEntry) -> Bool = { _ in false },
        name: (Int) -> String
    ) -> Place {
        // Another user can take any names that they can predict. These are the same in each plan.
        var random = SeededGenerator(seed: self.trees.position.writer ^ id.rawValue)
        // This ends, since a folder has finitely many entries.
        for count in 1... {
            let number = count <= Self.maxConsecutiveNames ? count : Int(random.next() >> 32)
            let place = Place(folder, name(number))
            if let holder = self.trees.entry(at: place, on: .remote) {
                if accepts(holder) { return place }
            } else if self.trees.entry(at: place, on: .local) == nil {
                return place
            }
        }
        brokenInvariant("a range without an end doesn't end")
    }
}
