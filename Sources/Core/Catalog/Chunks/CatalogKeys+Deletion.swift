import OrderedStorage
import Primitives

/// The keys of chunk rows and their index entries: queues, deletions and pending copies.
extension CatalogKeys {
    /// The range of all chunk rows.
    static let chunks = KeyRange(prefix: [Kind.chunk.rawValue])

    /// Parses a `chunk` key.
    package static func chunk(ofKey key: [UInt8]) throws(FormatError) -> ChunkKey {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let slot = Slot(rawValue: try reader.read())
        // Skip the prefix of the name's hash.
        _ = try reader.read(UInt32.self)
        let name = ChunkName(high: try reader.read(), low: try reader.read())
        try reader.finish()
        return ChunkKey(slot: slot, name: name)
    }

    /// Returns the range of a whole queue, which is ordered by log time.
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

    /// Parses the chunk and time from a `queued` key.
    package static func queued(ofKey key: [UInt8]) throws(FormatError) -> (ChunkKey, Timestamp) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt16.self)
        let time = Timestamp(milliseconds: try reader.read())
        let chunk = try reader.readChunkKey()
        try reader.finish()
        return (chunk, time)
    }

    /// Returns the range of a node's deletions that follow `after`, ordered by slot and name.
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

    /// Returns the range of a node's pending copies that follow `after`, in `PendingCopyCursor`
    /// order.
    static func pendingCopies(of node: NodeID, after: PendingCopyCursor?) -> KeyRange {
        let all = KeyRange(prefix: Self.key(.pendingCopy) { $0.write(node.rawValue) })
        guard let after else { return all }
        return KeyRange(start: Self.pendingCopy(after, by: node) + [0], end: all.end)
    }

    static func pendingCopy(_ place: PendingCopyCursor, by node: NodeID) -> [UInt8] {
        Self.key(.pendingCopy) {
            $0.write(node.rawValue)
            $0.write(place.copyCount)
            $0.write(place.key)
        }
    }

    /// Parses a `pendingCopy` key.
    package static func pendingCopyCursor(ofKey key: [UInt8]) throws(FormatError)
        -> PendingCopyCursor
    {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.read(UInt32.self)
        let copyCount = try reader.read(UInt8.self)
        let place = PendingCopyCursor(copyCount: copyCount, key: try reader.readChunkKey())
        try reader.finish()
        return place
    }

    /// Returns the range of the chunks that follow `key`, ordered by slot and name hash.
    static func chunks(after key: ChunkKey?) -> KeyRange {
        guard let key else { return Self.chunks }
        return KeyRange(
            start: Self.chunk(key.name, in: key.slot) + [0], end: Self.chunks.end)
    }

    /// Parses the chunk from a `deletion` key.
    package static func chunk(ofDeletion key: [UInt8]) throws(FormatError) -> ChunkKey {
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
        self.write(key.name.high)
        self.write(key.name.low)
    }
}

extension KeyReader {
    fileprivate mutating func readChunkKey() throws(FormatError) -> ChunkKey {
        ChunkKey(
            slot: Slot(rawValue: try self.read()),
            name: ChunkName(high: try self.read(), low: try self.read()))
    }
}
