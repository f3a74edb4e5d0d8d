// Catalog is the replicated state machine that holds all metadata: buckets, objects, chunks, users,
// drives and the cluster's own tables. It performs no I/O beyond reading an ordered key-value
// store. On the leader, `Catalog.evaluate` turns commands into results and a `RowEntry`, which
// every replica writes through `Catalog.apply`. `CatalogView` answers queries. Start with `Command`
// and `Query`, whose implementations are listed in `CommandTable` and `QueryTable`, then follow
// `PutObject` through `OpenEntry`. `Tables` defines the key space and `CatalogLimits` the
// bounds. `Kernel/` holds the mechanisms, and knows no domain. Above it are the areas `System/`,
// `Store/`, `Accounts/`, `Drives/` and `Derived/`, and then `Registry/`, which joins them all.

import OrderedStorage
import Primitives
import Wire

/// The state machine of a group. The leader evaluates each command once, and the log carries the
/// rows that it wrote (CockroachDB's proposer-evaluated KV).
///
/// Both steps are pure functions. A refused command changes nothing except its command stream, and
/// doesn't affect the other commands in its entry.
public struct Catalog: Sendable {
    public let group: GroupID

    public init(group: GroupID) { self.group = group }

    // MARK: Evaluating

    /// Evaluates as many proposals as form a valid entry, and at least the first.
    ///
    /// If a proposal alone reads or writes an invalid row, or writes more than an entry can hold,
    /// its commands are refused. The entry then holds only their results.
    ///
    /// - Parameters:
    ///   - proposals: Lists of commands. Those of one list share an entry.
    ///   - index: The index at which the entry must be appended.
    ///   - clock: The leader's clocks.
    ///   - history: The entry's history ID, which a leader must draw at random.
    ///   - maxRows: No proposal is begun once this many rows have been read and written.
    ///   - state: The state after the previous entry, which need not be committed.
    /// - Throws: `StoreError` if the store fails. Refusals are results, not errors.
    public func evaluate(
        _ proposals: [[CatalogCommand]], at index: LogIndex, clock: ClockReading,
        history: UInt64 = 0, maxRows: Int = .max, reading state: any OrderedReader
    ) throws(StoreError) -> Evaluation {
        let reader = MeteredReader(over: state)
        var start = try OpenEntry.Savepoint(
            of: self.group, at: index, clock, history: history, over: reader)
        if start.hasNewAnchor {
            let entry = OpenEntry(from: start)
            try entry.setClock(entry.clock)
            start = try entry.save()
        }
        var count = proposals.count
        let starts = proposals.flatMap { $0.indices.lazy.map { $0 == 0 } }
        while true {
            let commands = Array(proposals[..<count].joined())
            let refusal: CommandRefusal
            do throws(StoreError) {
                let evaluation = try Self.perform(commands, from: start) {
                    starts[$0] && $1 >= maxRows
                }
                if evaluation.payload.count <= CatalogLimits.entryBytes { return evaluation }
                refusal = .overBudget
            } catch {
                // Only the row's content is the command's problem. Another replica's disk may work.
                guard error.concernsRow, !reader.hasBaseFailed else { throw error }
                refusal = .invalidRow
            }
            if count > 1 {
                count /= 2
                continue
            }
            let runner = CommandRunner(from: start)
            for command in commands { try runner.perform(command, rejectedWith: .refused(refusal)) }
            if refusal == .overBudget { runner.entry.charge(rows: CatalogLimits.rowsPerCommand) }
            return try runner.entry.finish()
        }
    }

    /// Performs commands in order. A command that aborts leaves only its result.
    ///
    /// Rolling a command back discards the whole `OpenEntry`, including its cached rows, and
    /// replays the commands since the last savepoint. Each rollback is followed by a savepoint, so
    /// no command runs more than twice.
    private static func perform(
        _ commands: [CatalogCommand], from start: OpenEntry.Savepoint,
        until isFull: (_ next: Int, _ rows: Int) -> Bool
    ) throws(StoreError) -> Evaluation {
        var savepoint = start
        while true {
            let attempt = CommandRunner(from: savepoint)
            guard let abort = try attempt.performRemaining(commands[...], until: isFull) else {
                return try attempt.entry.finish()
            }
            let replay = CommandRunner(from: savepoint)
            let other = try replay.performRemaining(commands[..<abort.index])
            invariant(other == nil, "a command that had succeeded aborted on replay")
            try replay.perform(commands[abort.index], rejectedWith: abort.result)
            replay.entry.charge(rows: attempt.entry.rowsUsed + CatalogLimits.rowsPerRollback)
            savepoint = try replay.entry.save()
        }
    }

    // MARK: Applying

    /// Returns the writes of a committed entry. An empty payload, as in a new leader's first entry,
    /// only advances the applied position.
    ///
    /// - Parameters:
    ///   - evaluation: Saves decoding the payload, if it is the one that produced it.
    ///   - reader: The state after the previous entry. Entries must be applied in order, exactly
    ///     once.
    /// - Throws: `StoreError` if the store fails, or the payload can't be decoded.
    public func apply(
        payload: [UInt8], from evaluation: Evaluation? = nil, at index: LogIndex, term: Term,
        reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        var entry = RowEntry(time: AppliedPosition.start.time, batch: WriteBatch())
        if !payload.isEmpty { entry = try Self.decode(payload, from: evaluation, at: index) }
        return try Applied(entry, at: index, term: term, reading: reader)
    }

    /// Stores the group's Raft configuration as opaque bytes, so that every later snapshot includes
    /// it. It takes effect at this entry.
    ///
    /// - Throws: `StoreError` if the store fails or a row is corrupt.
    public func applyConfiguration(
        _ configuration: [UInt8], at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        var batch = WriteBatch()
        batch.put(CatalogFamilies.rows, Tables.configuration.key.bytes, configuration)
        let entry = RowEntry(time: AppliedPosition.start.time, batch: batch)
        return try Applied(entry, at: index, term: term, reading: reader)
    }

    /// Returns the writes of an entry that isn't applied yet, without reading the state. They set
    /// the log time, but not the digest.
    ///
    /// - Throws: `StoreError.corrupt` if the payload can't be decoded.
    public static func pendingWrites(
        of payload: [UInt8], from evaluation: Evaluation?, at index: LogIndex, term: Term
    ) throws(StoreError) -> WriteBatch {
        let entry = try Self.decode(payload, from: evaluation, at: index)
        let position = AppliedPosition(index: index, term: term, time: entry.time, digest: 0)
        var batch = entry.batch
        batch.put(CatalogFamilies.rows, RowSchema.appliedKey, position.row)
        return batch
    }

    /// Skipping an unknown entry would make the replica diverge, so that is an error.
    private static func decode(
        _ payload: [UInt8], from evaluation: Evaluation?, at index: LogIndex
    ) throws(StoreError) -> RowEntry {
        // The log shares the evaluation's array, so comparing them takes no time.
        if let evaluation, evaluation.payload == payload { return evaluation.entry }
        do throws(FormatError) { return try RowEntry(decoding: payload) } catch {
            throw .corrupt("this release cannot read log entry \(index): \(error)")
        }
    }
}

/// What every replica gets from applying an entry.
public struct Applied: Equatable, Sendable {
    /// The writes, the last of which is the new applied position. They must be committed
    /// atomically.
    public private(set) var batch: WriteBatch
    public let invalidations: [Invalidation]
    public let position: AppliedPosition

    fileprivate init(
        _ entry: RowEntry, at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) {
        let before = try CatalogView(reader).applied() ?? .start
        invariant(index > before.index, "entry \(index) must follow applied entry \(before.index)")
        // Only entries with commands have a time.
        let time = entry.time == AppliedPosition.start.time ? before.time : entry.time
        self.position = AppliedPosition(
            index: index, term: term, time: time, digest: before.digest
        ).covering(entry.batch)
        self.invalidations = entry.invalidations
        self.batch = entry.batch
        self.batch.put(CatalogFamilies.rows, RowSchema.appliedKey, self.position.row)
    }
}

extension StoreError {
    /// Whether an invalid row can cause this error.
    fileprivate var concernsRow: Bool {
        switch self {
        case .corrupt, .aborted: true
        case .device, .full, .misuse: false
        }
    }
}
