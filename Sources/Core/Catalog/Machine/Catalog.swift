// Catalog is the replicated state machine that holds all metadata: buckets, objects, chunks, users,
// drives and the cluster's own tables. It performs no I/O beyond reading an ordered key-value
// store. `Catalog.apply` turns a log entry into results and a write batch, and `CatalogView`
// answers queries. Start with `Command` and `Query`, whose implementations are listed in
// `CommandTable` and `QueryTable`, then follow `PutObject` through `OpenEntry`. `CatalogKeys`
// defines the key space and `CatalogLimits` the bounds. `Machine/` holds this core, and every other
// folder one domain's commands, queries and rows.

package import OrderedStorage
package import Primitives
internal import Wire

/// The replicated state machine of a group. It takes a log entry and a view of the group's state,
/// and returns the commands' results and a batch of writes.
///
/// It is a pure function: replicas that apply the same entries to the same state produce
/// byte-identical batches. Every condition is evaluated here; the leader's checks before a proposal
/// are only an optimization. A refused command changes nothing except its session, and doesn't
/// affect the other commands in its entry.
package struct Catalog: Sendable {
    package let group: GroupID

    package init(group: GroupID) { self.group = group }

    /// Decodes and applies a log entry. An empty payload (a new leader's first entry) or one that
    /// can't be decoded only advances the applied position.
    ///
    /// - Parameter reader: The state after the previous entry. Entries must be applied in order,
    ///   exactly once.
    /// - Throws: `StoreError` if the store fails or holds a corrupt row. Refusals are results, not
    ///   errors.
    package func apply(
        payload: [UInt8], at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        guard !payload.isEmpty else {
            return try self.applyEmpty(at: index, term: term, reading: reader)
        }
        let entry: CatalogEntry
        do throws(FormatError) {
            entry = try CatalogEntry(decoding: payload)
        } catch {
            return try self.applyEmpty(at: index, term: term, reading: reader)
        }
        return try self.apply(entry, at: index, term: term, reading: reader)
    }

    private func position(
        at index: LogIndex, term: Term, time: Timestamp, reading reader: any OrderedReader
    ) throws(StoreError) -> AppliedPosition {
        let before = try CatalogView(reader).applied() ?? .start
        invariant(index > before.index, "entry \(index) must follow applied entry \(before.index)")

        // Log time never decreases, even if a new leader's clock is behind its predecessor's.
        return AppliedPosition(
            index: index, term: term, time: max(before.time, time), digest: before.digest)
    }

    /// Applies an entry's commands in order. A command that aborts leaves only its result.
    ///
    /// Rolling a command back discards the whole `OpenEntry`, including its cached rows, and
    /// replays the commands since the last savepoint. Each rollback is followed by a savepoint, so
    /// no command runs more than twice.
    ///
    /// - Throws: `StoreError` if the store fails or holds a corrupt row.
    package func apply(
        _ entry: CatalogEntry, at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        let position = try self.position(
            at: index, term: term, time: entry.timestamp, reading: reader)
        var savepoint = OpenEntry.Savepoint(over: reader)
        while true {
            let attempt = OpenEntry(group: self.group, position: position, from: savepoint)
            guard let abort = try attempt.performRemaining(entry.commands[...]) else {
                return try attempt.finish()
            }
            let replay = OpenEntry(group: self.group, position: position, from: savepoint)
            let other = try replay.performRemaining(entry.commands[..<abort.index])
            invariant(other == nil, "a command that had succeeded aborted on replay")
            try replay.perform(entry.commands[abort.index], rejectedWith: abort.result)
            savepoint = try replay.save()
        }
    }

    /// Stores the group's Raft configuration as opaque bytes, so that every later snapshot includes
    /// it. It takes effect at this entry.
    ///
    /// - Throws: `StoreError` if the store fails or a row is corrupt.
    package func applyConfiguration(
        _ configuration: [UInt8], at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        let position = try self.position(
            at: index, term: term, time: .init(milliseconds: 0), reading: reader)
        let entry = OpenEntry(group: self.group, position: position, from: .init(over: reader))
        entry.put(CatalogFamilies.rows, CatalogKeys.configuration, configuration)
        return try entry.finish()
    }

    /// Advances the applied position past an entry without commands.
    package func applyEmpty(
        at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        try self.apply(
            CatalogEntry(timestamp: .init(milliseconds: 0), commands: []), at: index, term: term,
            reading: reader)
    }
}

/// The result of applying an entry.
package struct Applied: Equatable, Sendable {
    /// One result per command, in command order.
    package let results: [CommandResult]
    /// The writes, including the new applied position. They must be committed atomically.
    package let batch: WriteBatch
    /// The cache invalidations, in the order of the changes that caused them.
    package let invalidations: [Invalidation]
    package let position: AppliedPosition
    /// The number of duplicate commands, whose results came from their sessions.
    package let sessionHits: Int
}

/// A change that makes cached answers stale.
package enum Invalidation: Equatable, Sendable {
    /// The object's current version was replaced or deleted.
    case object(BucketName, ObjectKey)
    /// The bucket was created or deleted.
    case bucket(BucketName)
    /// The drive's contents changed.
    case drive(BucketName)
    /// Something that was readable in a bucket or drive, or by the user who has that name, may no
    /// longer be: a link, session, old version, CORS rule or account has changed.
    case access(BucketName)
    /// A key that verifies signed URLs was removed.
    case linkKeys
    /// The group gained or lost these slots, so its cached answers about them must be dropped.
    case slots(SlotRange)
}
