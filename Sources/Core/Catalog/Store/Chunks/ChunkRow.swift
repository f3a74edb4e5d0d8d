import Placement
import Primitives
import Wire

/// Identifies a chunk in commands, queries and stores. Each chunk belongs to one bucket and thus to
/// one slot, whose owner counts its references.
@Wire public struct ChunkKey: WireMessage, Hashable, Comparable, CustomStringConvertible {
    public let slot: Slot
    public let name: ChunkName

    public static func < (a: Self, b: Self) -> Bool { (a.slot, a.name) < (b.slot, b.name) }
    public var description: String { "\(self.slot)/\(self.name)" }

    /// Returns the key of one of the chunk's fragments, or for `nil`, that of the whole chunk.
    public func with(_ fragment: FragmentID?) -> ChunkKey {
        ChunkKey(slot: self.slot, name: self.name.with(fragment))
    }
}

/// A chunk's metadata.
@Wire public struct ChunkRow: WireMessage, Equatable {
    public var lifecycle: ChunkLifecycle
    /// The stored size in bytes, or 0 if no manifest ever referenced the chunk.
    public var sealedLength: UInt32
    /// See `ChunkReference.checksum`.
    public var checksum: UInt32 = 0
    /// The nodes with a verified copy, in ascending order. For a marked chunk, this includes stores
    /// that merely reported one.
    @Limit(CatalogLimits.nodesPerChunk) public var holders: [NodeID]
    /// The outstanding repair, or `nil` if none is known to be needed.
    public var repair: ChunkRepair?
    /// The log index at which the reference count was last corrected, or zero if it never was.
    /// Corrections from recounts of earlier states are refused.
    public var corrected: LogIndex = .zero
    /// The MAC of the plaintext, if the client supplied its hash. It is cleared when the
    /// chunk is marked for deletion.
    public var mac: ChunkFingerprint?
    /// The last nodes whose verified copies stopped counting only because they were unreachable.
    @Limit(CatalogLimits.nodesPerChunk) public var formerHolders: [FormerHolder] = []
    /// The state of erasure coding, or `nil` if only whole copies count.
    public var coding: ChunkCoding?
    /// The fragments that any node may have, in ascending order. Those that don't belong to
    /// `coding` wait for their deletion.
    @Limit(CatalogLimits.fragmentsPerChunk) public internal(set) var fragments: [RecordCopies] = []

    private var isWellFormed: Bool { self.fragments.allSatisfy { $0.fragment != nil } }

    /// The reference count. A manifest that lists the chunk twice counts twice.
    public var references: UInt64 {
        switch self.lifecycle {
        case .referenced(let count): count
        case .unreferenced, .markedForDeletion, .authorized, .deleted: 0
        }
    }
}

/// A node that had a verified copy. If it returns with that copy, it needn't read it again.
@Wire public struct FormerHolder: WireMessage, Equatable {
    /// The number that a row keeps, since removed nodes never return.
    static let maxCount = 2

    public let node: NodeID
    /// The log time at which its copy stopped counting.
    public let until: Timestamp
}

/// The state of a chunk, from its first reference until its last copy is deleted.
///
/// **Invariant.** A chunk's last copies are deleted only if no reachable manifest references it,
/// then or later. (`ChunkRepair` covers the deletion of a live chunk's surplus copies.) Four rules
/// ensure this. Each is enforced when a command is applied, so it holds on every replica regardless
/// of any leader, edge, store or clock:
///
/// 1. A chunk becomes `markedForDeletion` only if it was `unreferenced` or had no row, so no
///    manifest references it at that log index.
/// 2. From then on, every command that references the chunk is refused with
///    `.chunkMarkedForDeletion`. A manifest either comes from such a command or is shared with an
///    existing version, so no later manifest can reference the chunk.
/// 3. A chunk becomes `authorized` only if it was `markedForDeletion`, or if a store reports
///    another copy of a `deleted` chunk. A store deletes a chunk only when instructed by a row,
///    which it reads itself.
/// 4. Chunk names are never reused, so the chunk that is deleted is the one that was marked.
///
/// **Races.**
///
/// - *A commit races with marking.* Both are in the same log. The first is applied and the second
///   refused.
/// - *A version is copied just after being replaced.* The copy is refused with `.sourceChanged`.
/// - *Deduplication references an `unreferenced` chunk.* The chunk becomes `referenced` again. If
///   it was marked first, the command is refused.
/// - *The leader changes between two steps.* Each step is recorded in these rows, where the next
///   leader finds it.
/// - *A clock jumps.* Log time determines only how long a step waits, never whether it is allowed.
/// - *A store is down.* It fetches its deletions when it returns.
/// - *A store's disk is replaced.* The store confirms the deletion of chunks that it no longer
///   holds. The leader confirms on behalf of removed nodes.
/// - *The response to a chunk write is lost.* The node may hold a stray copy. Its store later
///   reports it (`MarkChunksForDeletion`), and is instructed to delete it if the chunk is fully
///   replicated.
/// - *A slot moves.* Its chunk rows move with it, in any state. Only the slot's owner marks,
///   authorizes, confirms or answers for a chunk. A group adopts a slot only after importing all
///   its rows, so a row in transit is never mistaken for a missing one. If a confirmation reaches
///   the old group too late, the new group requests the deletion again.
/// - *A download is in progress.* Chunks are deleted only after a grace period without references.
///   A download that takes longer finds no copy, and its connection is closed.
/// - *A commit arrives very late.* If its process was suspended for hours, the tombstone still
///   exists, since it outlasts any upload. After days there is no row, and the commit is refused
///   because its chunks are too old (`CatalogLimits.newChunkLifetime`). This is the only decision
///   that depends on a clock, namely the edge's.
@Wire public enum ChunkLifecycle: WireMessage, Equatable {
    /// Manifests reference the chunk this many times. Ends when the last reference is removed.
    @Tag(1) case referenced(UInt64)
    /// No manifest references the chunk. Ends when it is referenced again or marked for deletion.
    @Tag(2) case unreferenced(Unreferenced)
    /// No command may reference the chunk. Ends when its deletion is authorized, or when a recount
    /// finds a reference after all.
    @Tag(3) case markedForDeletion(Unreferenced)
    /// These nodes, in ascending order, must delete the chunk and haven't confirmed it yet. The
    /// list is never empty. Ends with the last confirmation.
    @Tag(4) @Limit(CatalogLimits.holdersPerChunk) case authorized([NodeID])
    /// No copy is known. The row remains as a tombstone for `CatalogLimits.tombstoneLifetime`, so
    /// that a late command can't reference the chunk. Ends then, or when a store reports another
    /// copy.
    @Tag(5) case deleted(at: Timestamp)

    /// When a chunk became unreferenced.
    @Wire public struct Unreferenced: WireMessage, Equatable {
        /// The log index at which the last reference was removed, or at which an orphan was marked.
        public let index: LogIndex
        public let time: Timestamp
    }
}
