import OrderedStorage
import Primitives
import Wire

/// Copies `DriveRules.retentionDays` into a group, whose commands can't read another group's rows.
@Wire public struct SetRetention: Command {
    public static let rules = CommandRules(
        tag: 40, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let days: UInt16

    public enum Outcome: UInt8, CommandOutcome {
        case retentionSet = 212
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var clock = entry.clock
        clock.retentionDays = self.days
        try entry.setClock(clock)
        return .retentionSet
    }
}

/// Returns the retention that a group applies, as the command that would set it.
@Wire public struct RetentionQuery: Query {
    public static let rules = QueryRules(tag: 40, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SetRetention> {
        .found(SetRetention(days: try view.clock().retentionDays))
    }
}

extension DriveTree {
    /// The time until all of the drive's trash and old versions have expired.
    private var remainingRetention: Duration {
        guard let span = self.drive.longestRetention else { return .zero }
        let age = max(.zero, self.entry.clock.age(of: span.lowerBound))
        return max(.zero, span.upperBound - span.lowerBound - age)
    }

    /// Records that a row of the drive's history is kept for `days`.
    func noteRetention(days: UInt16, since start: Timestamp) {
        let (now, end) = (self.entry.now, start + .days(days))
        if end - now > self.remainingRetention { self.drive.longestRetention = now..<end }
    }

    /// Returns the days for which to keep an item that is deleted now. Purging it removes the old
    /// versions and the trash inside it, so it waits for those from before a shorter setting.
    func retain(_ item: Item) throws(StoreError) -> UInt16 {
        let (days, remaining) = (self.entry.clock.retentionDays, self.remainingRetention)
        self.noteRetention(days: days, since: self.entry.now)
        guard remaining > .days(days) else { return days }
        let hasVersions = try self.entry.view.contains(
            Tables.fileVersions.prefix(self.name, item.number))
        guard item.isFolder || hasVersions else { return days }
        // Round up to whole days, so that nothing inside the item is purged early.
        return UInt16(clamping: (remaining.components.seconds + 86_399) / 86_400)
    }
}

extension Duration {
    static func days(_ count: UInt16) -> Duration { .seconds(Int64(count) * 86_400) }
}
