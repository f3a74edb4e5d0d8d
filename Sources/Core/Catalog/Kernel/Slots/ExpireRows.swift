import OrderedStorage
import Primitives
import Wire

/// Expires rows such as user sessions, trashed items and old file versions.
///
/// Each kind of row has a queue, ordered by expiry. The leader proposes the first rows, and the
/// command checks again that each has expired, or is stamped in the future and must be corrected.
/// Without rows, it only logs the group's clock.
@Wire public struct ExpireRows: Command {
    public static let rules = CommandRules(
        tag: 170, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.expiredRowsPerCommand) public let rows: [SlotRowName]

    public enum Outcome: UInt8, CommandOutcome {
        case rowsExpired = 130
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for row in self.rows where entry.hasSpareRows {
            guard let slot = row.slot, try entry.enter(slot),
                let value = try entry.view.value(of: row), let span = try row.lifespan(value)
            else { continue }
            let isStampedAhead = span.stamp.map { $0 > entry.now } ?? false
            guard isStampedAhead || entry.clock.hasEnded(span) else { continue }
            try row.section.kind.expire?(row, value, isStampedAhead, entry)
        }
        return .rowsExpired
    }
}

extension SlotRowName {
    func lifespan(_ value: [UInt8]) throws(StoreError) -> Lifespan? {
        try self.section.kind.indexEntries(ofStored: self.key, value).lifespan
    }

    /// The row's slot, or `nil` if the key is too short to contain one.
    public var slot: Slot? {
        let start = self.section.kind.byte == nil ? 0 : 1
        guard self.key.count >= start + 2 else { return nil }
        return Slot(rawValue: UInt16(self.key[start]) << 8 | UInt16(self.key[start + 1]))
    }
}

extension ExpireRows {
    /// How often an idle group logs its clock. A restart of all its nodes loses the age since.
    private static let clockPeriod = Duration.seconds(600)

    /// Returns a command for the first rows that are due, or `nil` if the log needs no entry.
    public static func due(at reading: ClockReading, in view: CatalogView) throws(StoreError)
        -> ExpireRows?
    {
        let (logged, clock) = (try view.clock().time, try view.clock(at: reading))
        // Log the clock even without rows if the last entry is too old, if log time has gone back,
        // or if it has a new gap.
        var needsEntry =
            !(.zero..<Self.clockPeriod ~= clock.time - logged)
            || clock.skipped(since: logged) > .zero
        // The kinds take turns, so that a million expired objects don't delay an expired lock.
        var expired: [(rank: Int, end: Timestamp, row: SlotRowName)] = []
        for section in SlotSection.allCases where section.isIndexed {
            let first = try view.queuedRows(of: section, through: clock.time)
            // A row of weight N gets one turn for every N rows of a kind with weight 1.
            let weight = section.kind.expiryWeight
            for (rank, row) in first.enumerated() {
                guard let value = try view.value(of: row), let span = try row.lifespan(value) else {
                    continue
                }
                if clock.hasEnded(span) { expired.append((rank * weight, span.end, row)) }
            }
            // Queries refuse by log time what has expired, even if it isn't old enough to delete.
            if needsEntry || first.isEmpty { continue }
            needsEntry = try !view.queuedRows(of: section, after: logged, through: clock.time)
                .isEmpty
        }
        // Rows that are stamped in the future come first. A `nil` section selects their queue.
        let rows =
            try view.queuedRows(of: nil, after: clock.time + GroupClock.tolerance)
            + expired.sorted { $0 < $1 }.map(\.row)
        guard needsEntry || !rows.isEmpty else { return nil }
        return ExpireRows(Array(rows.prefix(CatalogLimits.expiredRowsPerCommand)))
    }
}
