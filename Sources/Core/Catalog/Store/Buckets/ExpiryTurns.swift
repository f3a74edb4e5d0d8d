import OrderedStorage
import Primitives

/// Finds the expired rows that wait behind another owner's, and gives their owners turns.
///
/// The expiry queues are ordered by date, and `ExpireRows.due` serves their heads. This makes an
/// `OwnerPass` over what is due in each section's queue, one section after another.
public struct ExpiryTurns: Sendable {
    /// What an owner gets in one pass over one queue.
    private static let rowsPerOwner = 1_024
    /// The number of turns that one step tries, whose rows may be gone by then.
    private static let turnsPerStep = 64

    private var section = SlotSection.first
    private var pass = OwnerPass(share: ExpiryTurns.rowsPerOwner)
    /// The rows of the next commands. Each has one owner, since a row can use up a command.
    private var turns: ArraySlice<[SlotRowName]> = []

    public init() {}

    /// Returns a command for another owner than the one with whom `head` begins, if this step finds
    /// one. Call it after each command for the heads has been applied.
    public mutating func next(
        after head: ExpireRows, at reading: ClockReading, in view: CatalogView
    ) throws(StoreError) -> ExpireRows? {
        guard let first = head.rows.first else { return nil }
        let clock = try view.clock(at: reading)
        if self.turns.isEmpty {
            try self.pass.beginStep(behind: [first.bucket?.name], in: view)
            try self.advance(through: clock.time, in: view)
        }
        for _ in 0..<Self.turnsPerStep {
            var due: [SlotRowName] = []
            for row in self.turns.popFirst() ?? [] {
                guard let value = try view.value(of: row), let span = try row.lifespan(value),
                    clock.hasEnded(span), try view.owns(row)
                else { continue }
                due.append(row)
            }
            if !due.isEmpty { return ExpireRows(due) }
        }
        return nil
    }

    private mutating func advance(through time: Timestamp, in view: CatalogView) throws(StoreError)
    {
        var found: [OwnerID?: [SlotRowName]] = [:]
        var cursor = self.cursor(through: time, in: view)
        for _ in 0..<OwnerPass.entriesPerStep {
            guard let entry = try cursor?.next() else {
                self.section = self.section.next ?? .first
                self.pass.restart()
                if self.section == .first { break }
                cursor = self.cursor(through: time, in: view)
                continue
            }
            let row = try entry.fields().2
            let bucket = row.bucket
            let owner = try self.pass.owner(of: bucket?.name, in: view)
            self.pass.position = entry.key.bytes + [0]
            if self.pass.hasTurn(owner) {
                self.pass.take(for: owner)
                found[owner, default: []].append(row)
            } else if let bucket,
                let end = KeyRange.successor(ofPrefix: Array(entry.key.bytes.dropLast(bucket.rest)))
            {
                // Lifecycle rules give many of a bucket's rows the same date.
                cursor?.base.seek(end)
            }
        }
        let batches = found.values.flatMap { rows in
            rows.batches(of: CatalogLimits.expiredRowsPerCommand).map { Array($0) }.enumerated()
        }
        let ordered = batches.sorted { ($0.offset, $0.element[0]) < ($1.offset, $1.element[0]) }
        self.turns = ArraySlice(ordered.map(\.element))
    }

    private func cursor(through time: Timestamp, in view: CatalogView)
        -> TableCursor<Key3<UInt8, Timestamp, SlotRowName>, Void>?
    {
        var rows = Tables.expiries.prefix(self.section.rawValue).from(self.pass.position)
        let end = Tables.expiries.prefix(self.section.rawValue, time + .milliseconds(1)).prefix
        // The clock may have gone back since the last step.
        guard self.section.isIndexed, KeyOrder.precedes(self.pass.position ?? [], end) else {
            return nil
        }
        rows.end = end
        return view.scan(rows)
    }
}

extension SlotRowName {
    /// The bucket or drive with which the key begins, if any, and the number of bytes after it.
    fileprivate var bucket: (name: BucketName, rest: Int)? {
        var reader = KeyReader(Array(self.key.dropFirst()))
        guard let name = try? InBucket.read(from: &reader) else { return nil }
        return (name, reader.readRest().count)
    }
}
