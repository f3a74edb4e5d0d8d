import Primitives
import Wire

/// Stops local deletions from being sent once there are so many that they may be an accident.
///
/// It counts the deletions of the last ten minutes. They are too many if they exceed 1,000, or if
/// they are most of what the folder had at any moment in that time. Comparing only with the present
/// wouldn't do: ransomware that replaces 200 files one by one leaves the folder with 200 items all
/// along.
///
/// The guard is stored with the trees, so a restart neither releases nor forgets anything. Its
/// times are the server's, which a wrong clock on the device can't move.
public struct DeletionGuard: Equatable, Sendable {
    private static let maxItems = 1_000
    /// Fewer items than this may be deleted even if they are most of the folder.
    private static let minItems = 10
    private static let window = Duration.seconds(600)
    /// Deletions that follow held ones this closely are part of the same action.
    private static let maxGap = Duration.seconds(5)
    private static let maxTallies = 32

    @Wire struct Approval: WireMessage, Equatable {
        let time: Timestamp
        let id: EntryID
    }

    /// How many items the folder had at one time. IDs ascend, so those items' are below `nextID`.
    @Wire struct Tally: WireMessage, Equatable {
        let time: Timestamp
        let nextID: EntryID
        let itemCount: UInt64
    }

    /// The deletions that wait for the user. Later, unrelated ones are judged by themselves.
    public private(set) var held: Set<EntryID> = []
    /// The folders whose moves were listed as held after the last plan. A confirmation covers only
    /// these, since the user hasn't been warned of others.
    var heldMoves: [EntryID] = []
    private var lastHeld: Timestamp?
    private var approvals: [Approval] = []
    /// Oldest first.
    private var tallies: [Tally] = []

    public init() {}

    /// Forgets the held deletions that are not among `waiting`, because the items are back.
    public mutating func keep(_ waiting: [EntryID]) { self.held.formIntersection(waiting) }

    /// Holds deletions however few they are.
    public mutating func hold(_ ids: [EntryID]) { self.held.formUnion(ids) }

    /// Records that the folder has `itemCount` items, whose IDs are below `nextID`.
    public mutating func count(_ itemCount: Int, before nextID: EntryID, at now: Timestamp) {
        let tally = Tally(time: now, nextID: nextID, itemCount: UInt64(clamping: itemCount))
        let last = self.tallies.last
        guard last?.nextID != nextID || last?.itemCount != tally.itemCount else { return }
        self.tallies.append(tally)
        self.expire(at: now)
        guard self.tallies.count > Self.maxTallies else { return }
        // The one that has the fewest new items says the least.
        let ids = self.tallies.map(\.nextID.rawValue)
        let inner = ids.indices.dropFirst().dropLast()
        self.tallies.remove(at: inner.min { ids[$0] &- ids[$0 - 1] < ids[$1] &- ids[$1 - 1] } ?? 0)
    }

    /// Returns those of the `due` deletions that may be sent.
    ///
    /// - Parameters:
    ///   - waiting: All deletions that have not been approved, including those not yet due.
    ///   - total: The number of items that this device syncs, including those.
    public mutating func approve(
        _ due: [EntryID], waiting: [EntryID], total: Int, at now: Timestamp
    ) -> [EntryID] {
        self.keep(waiting)
        self.expire(at: now)
        let due = due.filter { !self.held.contains($0) }
        guard !due.isEmpty else { return [] }
        let continuesHeld =
            !self.held.isEmpty && self.lastHeld.map { now - $0 < Self.maxGap } == true
        if continuesHeld || self.areTooMany(waiting.filter { !self.held.contains($0) }, of: total) {
            (self.held, self.lastHeld) = (Set(waiting), now)
            return []
        }
        self.approvals += due.map { Approval(time: now, id: $0) }
        return due
    }

    private func areTooMany(_ new: [EntryID], of total: Int) -> Bool {
        func isMost(_ deleted: Int, of items: Int) -> Bool {
            deleted >= Self.minItems && 2 * deleted > items
        }
        let deleted = self.approvals.count + new.count
        if deleted > Self.maxItems || isMost(deleted, of: total + self.approvals.count) {
            return true
        }
        return self.tallies.contains { tally in
            let since = self.approvals.filter { $0.time >= tally.time }.map(\.id) + new
            return isMost(since.count { $0 < tally.nextID }, of: Int(clamping: tally.itemCount))
        }
    }

    private mutating func expire(at now: Timestamp) {
        self.approvals.removeAll { now - $0.time > Self.window }
        // A tally holds until the next one.
        while self.tallies.count > 1, now - self.tallies[1].time > Self.window {
            self.tallies.removeFirst()
        }
    }
}

extension DeletionGuard {
    /// The guard as it is stored.
    @Wire struct Row: WireMessage, Equatable {
        @Limit(Int.max) let held: [EntryID]
        @Limit(Int.max) let heldMoves: [EntryID]
        let lastHeld: Timestamp?
        @Limit(Int.max) let approvals: [Approval]
        @Limit(Int.max) let tallies: [Tally]
    }

    var row: Row {
        Row(
            held: self.held.sorted(), heldMoves: self.heldMoves, lastHeld: self.lastHeld,
            approvals: self.approvals,
            tallies: self.tallies)
    }

    init(_ row: Row) {
        (self.held, self.heldMoves, self.lastHeld) = (Set(row.held), row.heldMoves, row.lastHeld)
        (self.approvals, self.tallies) = (row.approvals, row.tallies)
    }
}
