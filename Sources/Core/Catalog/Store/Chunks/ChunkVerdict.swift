import Primitives
import Wire

/// A command's outcome for one chunk. Raw values never change.
public enum ChunkVerdict: UInt8, WireMessage {
    /// The chunk is in the requested state.
    case done = 1
    /// A manifest references the chunk.
    case referenced = 2
    /// The chunk is unreferenced, and the leader will mark it for deletion.
    case unreferenced = 3
    /// The group doesn't own the chunk's slot.
    case slotNotOwned = 4
    /// The chunk has no row.
    case absent = 5
    /// The chunk isn't marked for deletion or, for `ForgetChunks`, isn't deleted yet.
    case notMarked = 7
    /// The grace period or the tombstone's lifetime hasn't elapsed yet, or a backup is running.
    case tooEarly = 8
    /// The chunk's row would exceed one of the `CatalogLimits`.
    case limitReached = 9
    /// The command is based on stale state: the reference count was corrected after the recount or
    /// contradicts it, or a node has received a newer instruction.
    case outdated = 10
    /// A manifest references the chunk, but its deletion was already authorized. Data may be lost.
    case lost = 11
    /// The change would break an invariant of `ChunkCoding`.
    case unsafe = 12
    /// The store's digests differ from those in the chunk's row.
    case disputed = 13
}
