import Primitives
import Wire

/// Identifies a chunk in commands, queries and stores. Each chunk belongs to one bucket and thus to
/// one slot, whose owner counts its references.
package struct ChunkKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let slot: Slot
    package let name: ChunkName

    package init(slot: Slot, name: ChunkName) {
        self.slot = slot
        self.name = name
    }

    package static func < (a: Self, b: Self) -> Bool { (a.slot, a.name) < (b.slot, b.name) }
    package var description: String { "\(self.slot)/\(self.name)" }
}

/// A chunk's metadata.
package struct ChunkRow: Equatable, Sendable {
    package var lifecycle: ChunkLifecycle
    /// The stored size in bytes, or 0 if no manifest ever referenced the chunk.
    package var sealedLength: UInt32
    /// See `ChunkReference.checksum`.
    package var checksum: UInt32
    /// The nodes with a verified copy, in ascending order. For a marked chunk, this includes stores
    /// that merely reported one.
    package var holders: [NodeID]
    /// The outstanding repair, or `nil` if none is known to be needed.
    package var repair: ChunkRepair?
    /// The log index at which the reference count was last corrected, or zero if it never was.
    /// Corrections from audits of earlier states are refused.
    package var corrected: LogIndex
    /// The fingerprint of the plaintext, if the client supplied its hash. It is cleared when the
    /// chunk is marked for deletion.
    package var fingerprint: ChunkFingerprint?

    package init(
        lifecycle: ChunkLifecycle, sealedLength: UInt32, checksum: UInt32 = 0, holders: [NodeID],
        repair: ChunkRepair? = nil,
        corrected: LogIndex = .zero, fingerprint: ChunkFingerprint? = nil
    ) {
        self.lifecycle = lifecycle
        self.sealedLength = sealedLength
        self.checksum = checksum
        self.holders = holders
        self.repair = repair
        self.corrected = corrected
        self.fingerprint = fingerprint
    }

    /// The reference count. A manifest that lists the chunk twice counts twice.
    package var references: UInt64 {
        switch self.lifecycle {
        case .referenced(let count): count
        case .unreferenced, .markedForDeletion, .authorised, .deleted: 0
        }
    }
}

/// The state of a chunk, from its first reference until its last copy is deleted.
///
/// **Invariant.** A chunk's last copies are deleted only if no reachable manifest references it,
/// then or later. (`ChunkRepair` covers the deletion of a live chunk's surplus copies.) Four rules
/// ensure this. Each is enforced when an entry is applied, so it holds on every replica regardless
/// of any leader, edge, store or clock:
///
/// 1. A chunk becomes `markedForDeletion` only if it was `unreferenced` or had no row, so no
///    manifest references it at that log index.
/// 2. From then on, every command that references the chunk is refused with
///    `.chunkMarkedForDeletion`. A manifest either comes from such a command or is shared with an
///    existing version, so no later manifest can reference the chunk.
/// 3. A chunk becomes `authorised` only if it was `markedForDeletion`, or if a store reports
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
///   authorises, confirms or answers for a chunk. A group adopts a slot only after importing all
///   its rows, so a row in transit is never mistaken for a missing one. If a confirmation reaches
///   the old group too late, the new group requests the deletion again.
/// - *A download is in progress.* Chunks are deleted only after a grace period without references.
///   A download that takes longer finds no copy, and its connection is closed.
/// - *A commit arrives very late.* If its process was suspended for hours, the tombstone still
///   exists, since it outlasts any upload. After days there is no row, and the commit is refused
///   because its chunks are too old (`CatalogLimits.newChunkLifetime`). This is the only decision
///   that depends on a clock, namely the edge's.
package enum ChunkLifecycle: Equatable, Sendable {
    /// Manifests reference the chunk this many times. Ends when the last reference is removed.
    case referenced(UInt64)
    /// No manifest references the chunk. Ends when it is referenced again or marked for deletion.
    case unreferenced(Unreferenced)
    /// No command may reference the chunk. Ends when its deletion is authorised, or when an audit
    /// finds a reference after all.
    case markedForDeletion(Unreferenced)
    /// These nodes, in ascending order, must delete the chunk and haven't confirmed it yet. The
    /// list is never empty. Ends with the last confirmation.
    case authorised([NodeID])
    /// No copy is known. The row remains as a tombstone for `CatalogLimits.tombstoneLifetime`, so
    /// that a late command can't reference the chunk. Ends then, or when a store reports another
    /// copy.
    case deleted(at: Timestamp)

    /// When a chunk became unreferenced.
    package struct Unreferenced: Equatable, Sendable {
        /// The log index at which the last reference was removed, or at which an orphan was marked.
        package let index: LogIndex
        package let time: Timestamp
        package init(index: LogIndex, time: Timestamp) {
            self.index = index
            self.time = time
        }
    }
}

extension ChunkKey: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.slot.rawValue)
        writer.write(self.name)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(slot: Slot(rawValue: try reader.read()), name: try ChunkName(from: &reader))
    }
}

extension ChunkRow: WireMessage {
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.lifecycle)
        writer.write(self.sealedLength)
        writer.write(self.checksum)
        writer.writeNodes(self.holders)
        writer.writeOptionalMessage(self.repair)
        writer.write(self.corrected.rawValue)
        writer.writeOptionalMessage(self.fingerprint)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            lifecycle: try ChunkLifecycle(from: &reader), sealedLength: try reader.read(),
            checksum: try reader.read(),
            holders: try reader.readNodes(field: "holders", limit: CatalogLimits.nodesPerChunk),
            repair: try reader.readOptionalMessage(),
            corrected: LogIndex(try reader.read()), fingerprint: try reader.readOptionalMessage())
    }
}

/// The state is encoded as a tag followed by its fields. Tags never change.
extension ChunkLifecycle: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .referenced(let count): writer.write(tag: 1) { $0.write(count) }
        case .unreferenced(let since): writer.write(tag: 2) { $0.write(since) }
        case .markedForDeletion(let since): writer.write(tag: 3) { $0.write(since) }
        case .authorised(let holders): writer.write(tag: 4) { $0.writeNodes(holders) }
        case .deleted(let time): writer.write(tag: 5) { $0.write(time) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .referenced(try reader.read())
        case 2: self = .unreferenced(try Unreferenced(from: &reader))
        case 3: self = .markedForDeletion(try Unreferenced(from: &reader))
        case 4:
            self = .authorised(
                try reader.readNodes(field: "holders", limit: CatalogLimits.holdersPerChunk))
        case 5: self = .deleted(at: try reader.readTimestamp())
        default: throw .invalid(field: "chunk lifecycle", offset: at)
        }
    }
}

extension ChunkLifecycle.Unreferenced: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.index.rawValue)
        writer.write(self.time)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(index: LogIndex(try reader.read()), time: try reader.readTimestamp())
    }
}

extension ByteWriter {
    /// Writes a list of at most 255 nodes.
    mutating func writeNodes(_ nodes: [NodeID]) {
        self.write(UInt8(nodes.count))
        for node in nodes { self.write(node.rawValue) }
    }
}

extension ByteReader {
    mutating func readNodes(field: String, limit: Int) throws(FormatError) -> [NodeID] {
        let count = Int(try self.read(UInt8.self))
        guard count <= limit else { throw .tooLarge(field: field, size: count, limit: limit) }
        var nodes: [NodeID] = []
        for _ in 0..<count { nodes.append(NodeID(try self.read(UInt32.self))) }
        return nodes
    }
}
