import Primitives

/// Stops local deletions from being sent once there are so many that they may be an accident.
public struct DeletionGuard: Sendable {
    private static let maxItems = 1_000
    /// Fewer items than this may be deleted even if they are most of the folder.
    private static let minItems = 10
    private static let window = Duration.seconds(600)
    /// Deletions that follow held ones this closely are part of the same action.
    private static let maxGap = Duration.seconds(5)

    /// The deletions that wait for the user. Later, unrelated ones are judged by themselves.
    public private(set) var held: Set<EntryID> = []
    private var lastHeld: Instant?
    private var approvals: [(time: Instant, items: Int)] = []

    public init() {}

    /// Forgets the held deletions that are not among `waiting`, because the items are back.
    public mutating func keep(_ waiting: [EntryID]) { self.held.formIntersection(waiting) }

    /// Holds deletions however few they are.
    public mutating func hold(_ ids: [EntryID]) { self.held.formUnion(ids) }

    /// Returns those of the `due` deletions that may be sent.
    ///
    /// - Parameters:
    ///   - waiting: All deletions that have not been approved, including those not yet due.
    ///   - total: The number of items on the server.
    public mutating func approve(
        _ due: [EntryID], waiting: [EntryID], total: Int, at now: Instant
    ) -> [EntryID] {
        self.keep(waiting)
        self.approvals.removeAll { now - $0.time > Self.window }
        let due = due.filter { !self.held.contains($0) }
        guard !due.isEmpty else { return [] }
        let approved = self.approvals.reduce(0) { $0 + $1.items }
        let deleted = approved + waiting.count - self.held.count
        let isTooMany =
            deleted > Self.maxItems || (deleted >= Self.minItems && 2 * deleted > total + approved)
        if isTooMany || (!self.held.isEmpty && self.lastHeld.map { now - $0 < Self.maxGap } == true)
        {
            (self.held, self.lastHeld) = (Set(waiting), now)
            return []
        }
        self.approvals.append((now, due.count))
        return due
    }
}
