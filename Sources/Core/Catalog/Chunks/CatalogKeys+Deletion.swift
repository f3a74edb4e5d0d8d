internal import OrderedStorage
internal import Primitives

/// The keys of the rows of chunks, and of the rows that are derived from them: queues, deletions
/// and owed copies.
extension CatalogKeys {
    /// The rows of all chunks.
    static let chunks = KeyRange(prefix: [Kind.chunk.rawValue])

    /// The chunk in a key that `chunk` made.
    static func chunk(ofKey key: [UInt8]) throws(FormatError) -> ChunkKey {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let slot = Slot(rawValue: try reader.read())
        // The first bits of the name's hash, which aren't needed here.
        _ = try reader.read(UInt32.self)
        let name = ChunkName(incarnation: try reader.read(), counter: try reader.read())
        try reader.finish()
        return ChunkKey(slot: slot, name: name)
    }

    /// All of a queue, in the order of log time.
    static func queue(_ queue: ChunkQueue) -> KeyRange {
        KeyRange(prefix: Self.key(.chunkQueue) { $0.write(queue.rawValue) })
    }

    static func queued(_ key: ChunkKey, in queue: ChunkQueue, _ time: Timestamp) -> [UInt8] {
        Self.key(.chunkQueue) {
            $0.write(queue.rawValue)
            $0.write(time.milliseconds)
            $0.write(key)
        }
    }

    /// The chunk and the time in a key that `queued` made.
    static func queued(ofKey key: [UInt8]) throws(FormatError) -> (ChunkKey, Timestamp) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt16.self)
        let time = Timestamp(milliseconds: try reader.read())
        let chunk = try reader.readChunkKey()
        try reader.finish()
        return (chunk, time)
    }

    /// The deletions that the node was told to do, from the one after `after` on. They are ordered
    /// by slot and name.
    static func deletions(of node: NodeID, after: ChunkKey?) -> KeyRange {
        let all = KeyRange(prefix: Self.key(.deletion) { $0.write(node.rawValue) })
        guard let after else { return all }
        return KeyRange(start: Self.deletion(of: after, by: node) + [0], end: all.end)
    }

    static func deletion(of key: ChunkKey, by node: NodeID) -> [UInt8] {
        Self.key(.deletion) {
            $0.write(node.rawValue)
            $0.write(key)
        }
    }

    /// The copies that the node owes, from the one after `after` on. `OwedPlace` describes their
    /// order.
    static func owedCopies(of node: NodeID, after: OwedPlace?) -> KeyRange {
        let all = KeyRange(prefix: Self.key(.owedCopy) { $0.write(node.rawValue) })
        guard let after else { return all }
        return KeyRange(start: Self.owedCopy(after, by: node) + [0], end: all.end)
    }

    static func owedCopy(_ place: OwedPlace, by node: NodeID) -> [UInt8] {
        Self.key(.owedCopy) {
            $0.write(node.rawValue)
            $0.write(place.copyCount)
            $0.write(place.key)
        }
    }

    /// The place in a key that `owedCopy` made.
    static func owedPlace(ofKey key: [UInt8]) throws(FormatError) -> OwedPlace {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.read(UInt32.self)
        let copyCount = try reader.read(UInt8.self)
        let place = OwedPlace(copyCount: copyCount, key: try reader.readChunkKey())
        try reader.finish()
        return place
    }

    /// The chunks after `key`, ordered by slot and then by the hash of their names.
    static func chunks(after key: ChunkKey?) -> KeyRange {
        guard let key else { return Self.chunks }
        return KeyRange(
            start: Self.chunk(key.name, in: key.slot) + [0], end: Self.chunks.end)
    }

    /// The chunk in a key that `deletion` made.
    static func chunk(ofDeletion key: [UInt8]) throws(FormatError) -> ChunkKey {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.read(UInt32.self)
        let chunk = try reader.readChunkKey()
        try reader.finish()
        return chunk
    }
}

extension KeyWriter {
    fileprivate mutating func write(_ key: ChunkKey) {
        self.write(key.slot.rawValue)
        self.write(key.name.incarnation)
        self.write(key.name.counter)
    }
}

extension KeyReader {
    fileprivate mutating func readChunkKey() throws(FormatError) -> ChunkKey {
        ChunkKey(
            slot: Slot(rawValue: try self.read()),
            name: ChunkName(incarnation: try self.read(), counter: try self.read()))
    }
}
