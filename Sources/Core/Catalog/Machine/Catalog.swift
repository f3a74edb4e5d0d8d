package import OrderedStorage
package import Primitives
internal import Wire

/// The replicated state machine of a group. It takes a log entry and a view of the group's state,
/// and returns the results and the changes.
///
/// This is a pure function: every replica that applies the same entries to the same state makes the
/// same batches, byte for byte. All conditions are decided here. The leader's checks before a
/// proposal only save work. A refused command changes nothing but its session, and doesn't affect
/// the other commands of its entry.
package struct Catalog: Sendable {
    package let group: GroupID

    package init(group: GroupID) { self.group = group }

    /// Applies the payload of an entry. Only the applied position changes if the payload is empty
    /// (a leader's first entry) or can't be read as an entry.
    ///
    /// - Parameter reader: the state after the previous entry. Entries are applied in order, each
    ///   once.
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
        invariant(index > before.index, "entry \(index) is applied after \(before.index)")

        // The time never decreases, even if the clock of a new leader is behind that of the
        // previous one.
        return AppliedPosition(
            index: index, term: term, time: max(before.time, time), digest: before.digest)
    }

    /// Applies the commands of an entry in order. A command that aborts leaves only its result.
    ///
    /// To roll a command back, this discards the whole `OpenEntry`, with every row that it has
    /// cached, and applies the commands since the last savepoint to a new one. A savepoint follows
    /// each rollback, so no command runs more than twice.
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
            invariant(other == nil, "commands that succeeded on this state succeed again")
            try replay.perform(entry.commands[abort.index], rejectedWith: abort.result)
            savepoint = try replay.save()
        }
    }

    /// Stores a configuration of the group, as Raft encoded it. The configuration is in force from
    /// this entry on, and every later snapshot contains it.
    package func applyConfiguration(
        _ configuration: [UInt8], at index: LogIndex, term: Term, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        let position = try self.position(
            at: index, term: term, time: .init(milliseconds: 0), reading: reader)
        let entry = OpenEntry(group: self.group, position: position, from: .init(over: reader))
        entry.put(CatalogFamilies.rows, CatalogKeys.configuration, configuration)
        return try entry.finish()
    }

    /// Moves the applied position over an entry that holds no commands.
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
    /// One for each command, in their order.
    package let results: [CommandResult]
    /// Must be written atomically. It contains the applied position.
    package let batch: WriteBatch
    /// What caches must no longer use, in the order of the changes.
    package let invalidations: [Invalidation]
    package let position: AppliedPosition
    /// How many of the commands had been applied before. Their sessions returned the earlier
    /// results.
    package let sessionHits: Int
}

/// A change after which cached answers may be wrong.
package enum Invalidation: Equatable, Sendable {
    /// The key has another current version, or none any more.
    case object(BucketName, ObjectKey)
    /// The bucket was created or deleted.
    case bucket(BucketName)
    /// Something in the drive has changed.
    case drive(BucketName)
    /// The group now owns the slots, or no longer does. Caches must forget its answers about them.
    case slots(SlotRange)
}
