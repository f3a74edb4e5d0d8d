package import Primitives
internal import Wire

/// What is left to do until the copies of a chunk are where the layout wants them.
///
/// **The invariant.** A copy of a living chunk is deleted only after every home of the chunk has
/// proven a durable copy. This rests on four facts. Each is decided when an entry is applied:
///
/// 1. A node becomes a *holder* when a commit names it, after its store has synced the chunk. It
///    also becomes one when it reports that it has read its copy back. It is no longer a holder as
///    soon as any node reports that its copy is missing or damaged.
/// 2. Only `PlaceChunks` tells holders to delete their copies, and only if every home that it names
///    is a holder. The group refuses the command unless the homes come from the layout that the
///    group follows. If no row names a store's copy, the group tells the store to delete it only
///    while the chunk has all its copies.
/// 3. A node that was told to delete its copy must confirm the deletion before it is asked for a
///    new one. A store never deletes and copies chunks at the same time.
/// 4. A node's report of a copy counts only if the node knew its latest instruction (`toldAt`) when
///    it made the copy. So a report that the network delayed is never taken for one of a later
///    copy.
///
/// **The races.**
///
/// - *The layout changes while copies are made.* The leader compares the row with the new layout. A
///   node that is no longer a home no longer owes a copy.
/// - *The group tells a node to delete its copy, and then the node becomes a home again.* It deletes the copy first,
///   and then makes a new one.
/// - *An edge places chunks by an old layout.* Its commit names that layout, so the leader compares
///   the chunks with the current one (`isUnplaced`).
/// - *A slot moves.* Its rows move with it, and the new group compares them with its own layout.
/// - *A chunk is condemned.* No node owes a copy of it any more. If an audit takes the chunk back,
///   nodes owe copies again.
/// - *A node is removed, or silent for long.* It is no longer a holder. When it comes back, no row
///   names its copies, and its store asks the groups about them.
package struct ChunkRepair: Equatable, Sendable {
    /// The log time since which the chunk has needed repair.
    package var since: Timestamp
    /// Nodes that must hold a copy and have not proven one yet, ascending.
    package var owing: [NodeID] = []
    /// Nodes that were told to delete their copy and have not confirmed it, ascending.
    package var leaving: [NodeID] = []
    /// The log index at which a node was last told to make, prove or delete a copy.
    package var toldAt: LogIndex = .zero
    /// Whether the leader must compare the chunk with the layout.
    package var isUnplaced = false

    package init(since: Timestamp) { self.since = since }

    /// Whether nothing is left to be done.
    var isOver: Bool { self.owing.isEmpty && self.leaving.isEmpty && !self.isUnplaced }
}

extension ChunkRow {
    /// Whether manifests name the chunk, or commands may still name it.
    package var isLiving: Bool {
        switch self.life {
        case .referenced, .unreferenced: true
        case .condemned, .authorised, .deleted: false
        }
    }

    /// Every node that may have a copy according to this row, ascending.
    package var nodes: [NodeID] {
        Set(self.holders + (self.repair?.owing ?? []) + (self.repair?.leaving ?? [])).sorted()
    }

    /// The row after its copies were compared with the homes that should have them. It is the same
    /// if nothing has to change. The leader uses this to find the chunks for a `PlaceChunks`, and
    /// applying that command changes the rows.
    ///
    /// - Parameters:
    ///   - uncounted: nodes whose copies don't count, because the nodes were removed or have been
    ///     silent for long.
    ///   - index: the log index of the change; `time`: the log time.
    package func placed(
        at homes: [NodeID], without uncounted: [NodeID], index: LogIndex, time: Timestamp
    ) -> ChunkRow {
        var row = self
        var repair = self.repair ?? ChunkRepair(since: time)
        let counted = self.holders.filter { !uncounted.contains($0) }
        let owing = homes.filter { !counted.contains($0) }.sorted()
        var leaving = repair.leaving
        if owing.isEmpty {
            leaving = Set(leaving + counted.filter { !homes.contains($0) }).sorted()
            row.holders = homes.sorted()
        } else {
            row.holders = counted
        }
        if owing != repair.owing || leaving != repair.leaving { repair.toldAt = index }
        repair.owing = owing
        repair.leaving = leaving
        repair.isUnplaced = false
        row.repair = repair.isOver ? nil : repair
        return row
    }
}

/// A chunk and its homes, by the layout of the proposer.
package struct PlacedChunk: Equatable, Sendable {
    package let key: ChunkKey
    /// 1 to `CatalogLimits.homesPerChunk`.
    package let homes: [NodeID]

    package init(key: ChunkKey, homes: [NodeID]) {
        self.key = key
        self.homes = homes
    }
}

extension ChunkRepair: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.since)
        writer.writeNodes(self.owing)
        writer.writeNodes(self.leaving)
        writer.write(self.toldAt.rawValue)
        writer.write(self.isUnplaced)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(since: try reader.readTimestamp())
        self.owing = try reader.readNodes(field: "owing", limit: CatalogLimits.nodesPerChunk)
        self.leaving = try reader.readNodes(field: "leaving", limit: CatalogLimits.nodesPerChunk)
        self.toldAt = LogIndex(try reader.read())
        self.isUnplaced = try reader.readBool(field: "unplaced")
    }
}

extension PlacedChunk: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.key)
        writer.writeNodes(self.homes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let key = try ChunkKey(from: &reader)
        let at = reader.offset
        let homes = try reader.readNodes(field: "homes", limit: CatalogLimits.homesPerChunk)
        guard !homes.isEmpty else { throw .invalid(field: "homes", offset: at) }
        self.init(key: key, homes: homes)
    }
}
