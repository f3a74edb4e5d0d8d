internal import CHooks

/// A classic bug that the simulator can switch on, to show that its checks catch it.
///
/// Raw values follow those of `RarePath`, with which they share one switch.
public enum PlantedBug: UInt32, CaseIterable, Sendable {
    /// Entries and votes are acknowledged before the Raft log is synced.
    case unsyncedLog = 1000
    /// Chunks are acknowledged before their segment is synced.
    case unsyncedChunk
    /// A replica votes for several candidates in one term.
    case voteTwice
    /// A replica votes for a candidate whose log is behind its own.
    case voteForStaleLog
    /// A leader commits an earlier term's entry by counting replicas (Raft paper, figure 8).
    case commitOldTerm
    /// A leader commits what only it has stored.
    case commitWithoutQuorum
    /// A leader serves reads without confirming that it still leads.
    case readWithoutQuorum
    /// A retried command is applied again.
    case applyRetryTwice
    /// An edge keeps a cached object that was overwritten.
    case ignoreInvalidation
    /// A chunk is acknowledged once it has one copy.
    case acknowledgeOneCopy
    /// A chunk is deleted when any one of its references is removed.
    case deleteReferencedChunk
    /// The last rows written before a slot moves are not copied.
    case loseRowsInSlotMove
    /// Any role on an item allows everything.
    case skipPermissionCheck
    /// Revoking a grant reports success, but keeps it.
    case keepRevokedGrant
    /// Writes ignore other users' locks.
    case ignoreLock
    /// Followers never time out while they know a leader. It violates only liveness.
    case waitForSilentLeader
    /// Shared resources are first come, first served.
    case ignoreTenants
    /// The leases of a file outlast its overwrite, move or deletion.
    case keepChangedFile
    /// A draining disk deletes a chunk before another disk has it.
    case deleteBeforeMove
    /// A leader keeps waiting for a fast follower that is slow or lost.
    case keepSlowFollower
    /// A leader flushes a batch only when it is full, or with a periodic heartbeat.
    case holdBatch
    /// A read waits until the replica that its edge follows gets the next batch.
    case readWithoutFlush
    /// Results wait for all commands in their call, even for those that are still queued.
    case waitForWholeCall
    /// A chunk's copies are deleted before all its fragments exist.
    case deleteCopiesEarly
    /// One node is given two fragments of a chunk.
    case colocateFragments
    /// Parity is computed wrongly, and not decoded as a test.
    case wrongParity
    /// A source supplies other bytes for a conversion, and nobody compares them.
    case trustLyingSource
    /// A commit names holders that were drained or removed during the upload.
    case countRetiredHolders
    /// A block's digest counts whichever chunks precede the one that it is stored with.
    case trustUnboundDigests
    /// A lease doesn't depend on the lookups that were answered from an edge's cache.
    case forgetCachedLookup
    /// Any credential of a manager can delete trash and versions permanently.
    case purgeWithoutSignIn
    /// A share reveals what was deleted or replaced before it.
    case revealHistory
    /// The clean-up after a failed job removes items that aren't the job's.
    case cleanUpOthersItems

    /// Whether the bug is switched on. Always `false` outside the simulator.
    public var isPlanted: Bool { holdfast_hook_is_on(self.rawValue) }
}

/// A bug that the simulator can plant in `CopyObject`, to show that it can't stop a group.
public enum CommandBug: UInt32, CaseIterable, Sendable {
    case crash = 2000
    case endlessLoop, invalidRow, longKey, hugeEntry, failure
    /// A crash in the sweep's `AuthorizeDeletions` instead, which every leader issues again.
    case dutyCrash

    /// Whether the bug is switched on. Always `false` outside the simulator.
    public var isPlanted: Bool { holdfast_hook_is_on(self.rawValue) }
}
