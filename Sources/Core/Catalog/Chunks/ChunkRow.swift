package import Primitives
internal import Wire

/// Identifies a chunk in commands, queries and stores. Every chunk belongs to one bucket, and so to
/// one slot. The group that owns the slot counts the chunk's references.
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

/// What metadata knows of a chunk that stores hold.
package struct ChunkRow: Equatable, Sendable {
    package var life: ChunkLife
    /// 0 for a chunk that no manifest ever named.
    package var sealedLength: UInt32
    /// Nodes with a proven copy, ascending. For a condemned chunk, also stores that reported a
    /// copy.
    package var holders: [NodeID]
    /// Nil if the copies are as they should be, as far as the group knows.
    package var repair: ChunkRepair?
    /// The log index at which the count of references was last corrected. The group refuses
    /// corrections from audits of older states. Zero if the count was never corrected.
    package var corrected: LogIndex
    /// Identifies the chunk's plain bytes, if a client stated their hash. Nil once the chunk is
    /// condemned.
    package var fingerprint: ChunkFingerprint?

    package init(
        life: ChunkLife, sealedLength: UInt32, holders: [NodeID], repair: ChunkRepair? = nil,
        corrected: LogIndex = .zero, fingerprint: ChunkFingerprint? = nil
    ) {
        self.life = life
        self.sealedLength = sealedLength
        self.holders = holders
        self.repair = repair
        self.corrected = corrected
        self.fingerprint = fingerprint
    }

    /// How often manifests name the chunk. A manifest that names it twice counts twice.
    package var references: UInt64 {
        switch self.life {
        case .referenced(let count): count
        case .unreferenced, .condemned, .authorised, .deleted: 0
        }
    }
}

/// The state of a chunk, from its first reference until its last copy is deleted.
///
/// **The invariant.** The last copies of a chunk are deleted only if no manifest that a reader can
/// reach names the chunk, then or later. (`ChunkRepair` describes when a living chunk may lose a
/// copy that it doesn't need.) This rests on four facts. Each is decided when an entry is applied.
/// So it is the same on every replica, and no leader, edge, store or clock can change it:
///
/// 1. A chunk becomes `condemned` only if it was `unreferenced` or had no row. So no manifest of
///    the group names it at that log index.
/// 2. From then on the group refuses every command that names the chunk (`.chunkCondemned`). A
///    manifest comes from such a command, or is shared with an existing version. So no later
///    manifest can name the chunk.
/// 3. A chunk becomes `authorised` only if it was `condemned`, or if a store reports another copy
///    of a `deleted` chunk. A store deletes a chunk only if a row of the group tells it to, and it
///    reads these rows itself.
/// 4. No two chunks ever have the same name. So the chunk that is deleted is the one that was
///    condemned.
///
/// **The races.**
///
/// - *A commit and a condemnation.* Both are in one log. The group applies the first one and
///   refuses the other.
/// - *A copy of a version that was just replaced.* The group refuses it (`.sourceChanged`).
/// - *A deduplicated reference to an `unreferenced` chunk.* The chunk is `referenced` again. If it
///   was condemned before, the group refuses the command.
/// - *A change of leader between two steps.* Every step is in these rows, and the next leader reads
///   them.
/// - *A clock that jumps.* This changes log time, which decides only how long a step waits, and
///   never whether it is allowed.
/// - *A store that was down.* It asks for its deletions when it is back.
/// - *A store whose disk was replaced.* It confirms the deletion of chunks that it no longer holds.
///   For a node that was removed permanently, the leader confirms.
/// - *A put whose answer was lost.* A node may then have a copy that no row names. Its store
///   reports the copy later (`CondemnChunks`), and the group tells the store to delete it if the
///   chunk lacks nothing.
/// - *A slot that moves.* The rows of its chunks move with it, in every state. Only the slot's
///   owner condemns, authorises, confirms or answers for a chunk. A group adopts a slot only after
///   it has imported all of its rows, so a row in transit is never taken for a missing one. If a
///   store confirms a deletion to the old group too late, the new group tells it to delete the
///   chunk again.
/// - *A reader in the middle of a body.* The grace is for such readers: chunks are deleted only
///   after that much log time without a reference. A slower reader finds no copy and ends the
///   connection.
/// - *A commit that comes very late.* If its process was stopped for hours, the group still has the
///   row of the deleted chunk, since it remembers it far longer than an upload may take. If the
///   process was stopped for days, there is no row, and the group refuses the commit because its
///   chunks are too old (`CatalogLimits.newChunkLifetime`). Only this decision depends on a clock:
///   that of the edge.
package enum ChunkLife: Equatable, Sendable {
    /// Manifests name the chunk. Ends when the last reference is removed.
    case referenced(UInt64)
    /// No manifest names the chunk any more. Ends with a new reference, or when the chunk is
    /// condemned.
    case unreferenced(Unreferenced)
    /// No command may name the chunk any more. Ends when its deletion is authorised, or when an
    /// audit finds that a manifest names it after all.
    case condemned(Unreferenced)
    /// The nodes that were told to delete the chunk and have not confirmed it, ascending. Never
    /// empty. Ends when the last node confirms.
    case authorised([NodeID])
    /// No copy is known. The row stays for `CatalogLimits.tombstoneLifetime`, so that no late
    /// command can use the name again. Ends then, or when a store reports another copy.
    case deleted(at: Timestamp)

    package struct Unreferenced: Equatable, Sendable {
        /// The log index at which the last reference was removed, or at which a chunk without any
        /// was condemned.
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
    /// Version 1 contained a layout, the holders that were not homes, and the nodes whose copies
    /// readers had reported. The homes are missing in it, so the group asks the current ones for
    /// proof.
    private static let versionWithExceptions: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.life)
        writer.write(self.sealedLength)
        writer.writeNodes(self.holders)
        writer.writeOptionalMessage(self.repair)
        writer.write(self.corrected.rawValue)
        writer.writeOptionalMessage(self.fingerprint)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.read(UInt8.self)
        guard [Self.formatVersion, Self.versionWithExceptions].contains(version) else {
            throw .unknownVersion(Int(version))
        }
        let life = try ChunkLife(from: &reader)
        let sealedLength = try reader.read(UInt32.self)
        if version == Self.versionWithExceptions { _ = try reader.read(UInt64.self) }
        let holders = try reader.readNodes(field: "holders", limit: CatalogLimits.nodesPerChunk)
        var repair: ChunkRepair?
        if version == Self.versionWithExceptions {
            _ = try reader.readNodes(field: "suspects", limit: CatalogLimits.nodesPerChunk)
        } else {
            repair = try reader.readOptionalMessage()
        }
        self.init(
            life: life, sealedLength: sealedLength, holders: holders, repair: repair,
            corrected: LogIndex(try reader.read()), fingerprint: try reader.readOptionalMessage())
    }
}

/// A tag and its fields. Tags never change.
extension ChunkLife: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .referenced(let count): writer.write(tag: 1) { $0.write(count) }
        case .unreferenced(let since): writer.write(tag: 2) { $0.write(since) }
        case .condemned(let since): writer.write(tag: 3) { $0.write(since) }
        case .authorised(let holders): writer.write(tag: 4) { $0.writeNodes(holders) }
        case .deleted(let time): writer.write(tag: 5) { $0.write(time) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .referenced(try reader.read())
        case 2: self = .unreferenced(try Unreferenced(from: &reader))
        case 3: self = .condemned(try Unreferenced(from: &reader))
        case 4:
            self = .authorised(
                try reader.readNodes(field: "holders", limit: CatalogLimits.holdersPerChunk))
        case 5: self = .deleted(at: try reader.readTimestamp())
        default: throw .invalid(field: "chunk life", offset: at)
        }
    }
}

extension ChunkLife.Unreferenced: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.index.rawValue)
        writer.write(self.time)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(index: LogIndex(try reader.read()), time: try reader.readTimestamp())
    }
}

extension ByteWriter {
    /// At most 255 nodes.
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
