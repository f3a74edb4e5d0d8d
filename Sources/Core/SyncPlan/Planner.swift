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
        /// Returns whether an entry's change can't be sent until the user does something.
        public var isStuck: (EntryID) -> Bool = { _ in false }
        /// The items that the user may edit, although the folder isn't writable.
        public var editable: Set<EntryID> = []
        /// Whether an inode identifies a file. Otherwise moves are found by `HashedMoves`.
        public var trustsInodes = true
        public var hasPermissions = true
    }

    /// The next thing to do about an entry.
    enum Decision {
        /// No work is needed, or none is possible until a scan, the feed or a timer changes that.
        case nothing
        case run(Operation, [Condition] = [])
        /// Changes the trees, after which all entries are decided again.
        case record(Record)
        /// Another entry must change first. Entries that wait in a circle go to `resolveCycles`.
        case wait(for: EntryID, Dependency)
        /// A local change can't be sent, because the user may only view the folder.
        case readOnly
        /// A move waits for the user's answer about these items.
        case ask(Question.Kind, about: EntryID, [EntryID])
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
        /// That it is created, deleted, moved or uploaded.
        case other
    }

    /// A pass settles at least one more level of folders.
    private static let maxPasses = 4 * SyncTrees.maxDepth
    private static let maxConsecutiveNames = 16

    let trees: SyncTrees
    let context: Context
    let memo = Memo()
    /// The entries whose changes on the server are sent in one command with the one being decided,
    /// which therefore doesn't wait for them.
    var together: Set<EntryID> = []
    /// The busy entries that are being created under a name that they no longer have on the disk,
    /// by that name's folder and folded form.
    private(set) var renamedCreations: [EntryID: [[UInt8]: EntryID]] = [:]

    public init(_ trees: SyncTrees, _ context: Context) {
        self.trees = trees
        self.context = context
        for question in trees.agenda.questions
        where question.isConfirmed && trees.isPending(question) {
            self.memo.confirmed[question.subject, default: [:]][question.kind, default: []]
                .formUnion(question.items)
        }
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
        self.trees.separateCrossedMoves()
        return self.finishMoves() ?? self.planSteps()
    }

    private func planSteps() -> Plan {
        var undecided: Set<EntryID> = []
        if !self.context.trustsInodes {
            let moves = HashedMoves(
                in: self.trees, busy: self.context.busy, isStuck: self.context.isStuck)
            moves.apply(hasPermissions: self.context.hasPermissions)
            undecided = moves.undecided
        }
        self.trees.moved = self.trees.moved.reviewed(in: self.trees)
        for _ in 0..<Self.maxPasses {
            if let plan = self.pass(skipping: undecided) { return plan }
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
        _ = Planner(trees, context).planSteps()
    }

    /// Returns whether a step from an earlier plan is still the right one.
    @_spi(Testing) public func isCurrent(_ step: Step) -> Bool {
        guard !self.context.busy.contains(step.id), !self.context.isHeld(step.id),
            let entry = self.trees[step.id]
        else { return false }
        switch self.decide(entry) {
        case .run(let operation, let conditions):
            return operation == step.operation && conditions == step.conditions
        case .wait:
            return [Side.local, .remote].contains { self.moveAside(entry.id, on: $0) == step }
        case .nothing, .record, .readOnly, .ask: return false
        }
    }

    /// Decides about each entry. Returns `nil` if that has changed the trees.
    private func pass(skipping undecided: Set<EntryID>) -> Plan? {
        var draft = Draft()
        self.memo.forgetChanges()
        self.memo.hasMovers = self.trees.openIDs.contains {
            self.trees[$0].map(self.isMoving) == true
        }
        for id in self.trees.openIDs
        where !self.context.busy.contains(id) && !undecided.contains(id) {
            guard let entry = self.trees[id], !entry.isSettled else { continue }
            self.add(self.decide(entry), about: id, to: &draft)
        }
        if !draft.hasRecorded { self.resolveCycles(in: &draft) }
        guard !draft.hasRecorded else { return nil }
        for (mover, kinds) in draft.asked.sorted(by: { $0.key < $1.key }) {
            for case (let kind, let items?) in [Question.Kind.move, .replace].map({
                ($0, kinds[$0])
            }) {
                draft.plan.questions.append(
                    Question(kind, about: self.trees[mover], Array(items), in: self.trees))
            }
        }
        return draft.plan
    }

    /// What a pass has found so far.
    struct Draft {
        typealias Wait = (id: EntryID, target: EntryID, dependency: Dependency)

        var plan = Plan()
        var waits: [Wait] = []
        var asked: [EntryID: [Question.Kind: Set<EntryID>]] = [:]
        var hasRecorded = false
    }

    func add(_ decision: Decision, about id: EntryID, to draft: inout Draft) {
        switch decision {
        case .nothing: break
        case .run(let operation, let conditions):
            guard !self.context.isHeld(id) else { break }
            draft.plan.steps.append(Step(id: id, operation: operation, conditions: conditions))
        case .record(let record):
            if case .unsynced(let folder) = record, let step = self.stepBeforeRestoring(folder) {
                guard !self.context.busy.contains(step.id) else { break }
                return self.add(.run(step.operation), about: step.id, to: &draft)
            }
            self.trees.apply(record)
            draft.hasRecorded = true
        case .wait(let target, let dependency): draft.waits.append((id, target, dependency))
        case .readOnly: draft.plan.readOnly.append(id)
        case .ask(let kind, let mover, let items):
            draft.asked[mover, default: [:]][kind, default: []].formUnion(items)
        }
    }

    // MARK: Rights

    /// Returns whether the user may change a file, or what is in a folder, at its place on `side`.
    func mayEdit(_ id: EntryID, on side: Side = .remote) -> Bool {
        self.context.isWritable
            || (!self.context.editable.isEmpty
                && self.trees.ancestry(of: id, on: side).contains(
                    where: self.context.editable.contains))
    }

    /// Returns whether the user may take an item from its folder, and put it where the disk has it.
    func mayMove(_ entry: SyncEntry) -> Bool {
        [Side.local, .remote].allSatisfy { side in
            entry[side].map { self.mayEdit($0.place.parent, on: side) } ?? true
        }
    }

    // MARK: Names

    /// Returns the step that frees a deleted folder's name, if a new local folder has it. Otherwise
    /// the two would be merged, and the new one's files would get the old one's shares.
    func stepBeforeRestoring(_ id: EntryID) -> Step? {
        guard let entry = self.trees[id], entry.isFolder, entry.isDeleted(on: .local),
            let place = entry.remote?.place, let new = self.trees.entry(at: place, on: .local),
            new.isFolder, new.remote == nil
        else { return nil }
        return Step(id: new.id, operation: .renameAside(to: self.aside(new, of: place)))
    }

    /// Returns the step that gives an entry a temporary name in its folder on `side`.
    func moveAside(_ id: EntryID, on side: Side) -> Step? {
        guard let entry = self.trees[id], let place = entry[side]?.place else { return nil }
        let free = self.freePlace(for: id, in: place.parent) {
            ConflictName.adding(
                Self.temporaryLabel(id) + "\($0)", to: place.name, isFolder: entry.isFolder)
        }
        return Step(id: id, operation: .move(side, to: free))
    }

    private static func temporaryLabel(_ id: EntryID) -> String { "moving \(id.rawValue)-" }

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
