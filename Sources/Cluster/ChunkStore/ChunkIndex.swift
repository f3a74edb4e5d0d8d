import ChunkProtocol
import OrderedStorage
import Primitives

/// Maps chunk names to their records. The index can be rebuilt from the segments.
///
/// | family     | key                   | value                                   |
/// |------------|-----------------------|-----------------------------------------|
/// | `chunks`   | name                  | `Location` of the live record           |
/// | `records`  | segment, offset       | name of the live record                 |
/// | `dead`     | name, segment, offset | size of a dead record not yet reclaimed |
/// | `segments` | segment               | `SegmentUsage`                          |
/// | `metadata` | `watermark`, `totals` | end of the indexed records; `Totals`    |
///
/// **Every readable record before the watermark has a row in `chunks` or `dead`.** A chunk with
/// neither has left nothing on disk.
///
/// Rows and watermark change in one batch. A crash leaves a prefix of the batches, so the watermark
/// is never ahead of the rows.
package struct ChunkIndex: Sendable {
    @Memberwise package struct Location: Equatable, Sendable {
        var segment: UInt64
        /// The offset of the record's header.
        var offset: UInt64
        var sealedBytes: UInt32
        var frameCount: UInt16
        var slot: Slot
        var storedAt: Timestamp

        init(_ record: SegmentFormat.Record, _ segment: UInt64, _ offset: UInt64) {
            self.init(
                segment: segment, offset: offset, sealedBytes: UInt32(record.sealedBytes),
                frameCount: UInt16(record.frames.count), slot: record.slot,
                storedAt: record.storedAt)
        }

        var recordBytes: UInt64 {
            UInt64(
                SegmentFormat.recordBytes(
                    frameCount: Int(self.frameCount), sealedBytes: Int(self.sealedBytes)))
        }

        var position: Position { Position(segment: self.segment, offset: self.offset) }
    }

    /// A position in the segments, ordered as the records were written.
    @Memberwise package struct Position: Equatable, Comparable, Sendable {
        package var segment: UInt64
        package var offset: UInt64
        static let start = Position(segment: 0, offset: 0)
        package static func < (a: Self, b: Self) -> Bool {
            (a.segment, a.offset) < (b.segment, b.offset)
        }
    }

    /// A record that is still on disk although its chunk was deleted or has a newer record.
    package struct DeadRecord: Equatable, Sendable {
        var name: ChunkName
        var position: Position
        var recordBytes: UInt32

        /// The record's byte range in its segment.
        package var range: Range<UInt64> {
            self.position.offset..<self.position.offset + UInt64(self.recordBytes)
        }
    }

    package struct Totals: Equatable, Sendable {
        var chunks: UInt64 = 0
        var sealedBytes: UInt64 = 0
    }

    static let chunks = Family(index: 0, name: "chunks")
    static let metadata = Family(index: 1, name: "metadata")
    static let segments = Family(index: 2, name: "segments")
    static let dead = Family(index: 3, name: "dead")
    static let records = Family(index: 4, name: "records")
    package static let options = StoreOptions(
        families: [chunks, metadata, segments, dead, records], isLogged: false)
    private static let watermarkKey = Array("watermark".utf8)
    private static let totalsKey = Array("totals".utf8)

    let store: any OrderedStore

    package init(store: any OrderedStore) { self.store = store }

    func location(of name: ChunkName) throws(StoreError) -> Location? {
        try self.store.get(Self.chunks, Self.key(name)).map(Self.location(from:))
    }

    /// Reads every row, so that the store verifies all of its blocks.
    func verify() throws(StoreError) {
        for family in Self.options.families {
            let cursor = self.store.scan(family, .all)
            while try cursor.next() != nil {}
        }
    }

    /// Returns the position before which every record is indexed.
    package func watermark() throws(StoreError) -> Position {
        guard let value = try self.store.get(Self.metadata, Self.watermarkKey) else {
            return .start
        }
        return try Self.reading("watermark", value, version: 2) { reader throws(FormatError) in
            Position(segment: try reader.read(), offset: try reader.readCounter(field: "offset"))
        }
    }

    package func totals() throws(StoreError) -> Totals {
        guard let value = try self.store.get(Self.metadata, Self.totalsKey) else { return Totals() }
        return try Self.reading("totals", value) { reader throws(FormatError) in
            Totals(chunks: try reader.read(), sealedBytes: try reader.read())
        }
    }

    func usage(of segment: UInt64) throws(StoreError) -> SegmentUsage? {
        let key = Self.key(segment)
        return try self.store.get(Self.segments, key).map { value throws(StoreError) in
            try Self.usage(key, value)
        }
    }

    /// Returns the usage of every segment that has records, in segment order.
    package func usages() throws(StoreError) -> [SegmentUsage] {
        var usages: [SegmentUsage] = []
        let cursor = self.store.scan(Self.segments, .all)
        while let row = try cursor.next() { usages.append(try Self.usage(row.key, row.value)) }
        return usages
    }

    /// Returns up to `limit` chunks after `name`, in name order.
    package func locations(
        after name: ChunkName?, limit: Int
    ) throws(StoreError) -> [(name: ChunkName, location: Location)] {
        // A key with a zero byte appended is the smallest key after it.
        let start = name.map { Self.key($0) + [0] } ?? []
        let cursor = self.store.scan(Self.chunks, KeyRange(start: start, end: nil))
        var locations: [(ChunkName, Location)] = []
        while locations.count < limit, let row = try cursor.next() {
            locations.append((try Self.name(row.key), try Self.location(from: row.value)))
        }
        return locations
    }

    /// Returns up to `limit` chunks whose records follow `position`, in the order of the segments.
    func locations(
        following position: Position, limit: Int
    ) throws(StoreError) -> [(name: ChunkName, location: Location)] {
        let range = KeyRange(start: Self.key(position) + [0], end: nil)
        let cursor = self.store.scan(Self.records, range)
        var locations: [(ChunkName, Location)] = []
        while locations.count < limit, let row = try cursor.next() {
            let name = try Self.name(row.value)
            // A record that has moved since the scan began appears again at its new position.
            if let found = try self.location(of: name), Self.key(found.position) == row.key {
                locations.append((name, found))
            }
        }
        return locations
    }

    /// Returns up to `limit` dead records, starting at `name`.
    package func dead(from name: ChunkName? = nil, limit: Int) throws(StoreError) -> [DeadRecord] {
        let start = name.map(Self.key) ?? []
        let cursor = self.store.scan(Self.dead, KeyRange(start: start, end: nil))
        var dead: [DeadRecord] = []
        while dead.count < limit, let row = try cursor.next() {
            dead.append(try Self.dead(row.key, row.value))
        }
        return dead
    }

    func hasDeadRecord(of name: ChunkName, at position: Position) throws(StoreError) -> Bool {
        let dead = DeadRecord(name: name, position: position, recordBytes: 0)
        return try self.store.get(Self.dead, Self.key(dead)) != nil
    }

    /// Returns whether the chunk has a dead record outside `segment`.
    func hasDeadRecord(of name: ChunkName, besides segment: UInt64) throws(StoreError) -> Bool {
        let cursor = self.store.scan(Self.dead, KeyRange(prefix: Self.key(name)))
        while let row = try cursor.next() {
            if try Self.dead(row.key, row.value).position.segment != segment { return true }
        }
        return false
    }

    /// Makes the rows durable. Returns `false` if the disk is full.
    func flush() throws(StoreError) -> Bool {
        do throws(StoreError) { try self.store.flush() } catch {
            guard case .full = error else { throw error }
            return false
        }
        return true
    }

    func removeAll() throws(StoreError) {
        var batch = WriteBatch()
        for family in Self.options.families { batch.delete(family, in: KeyRange.all) }
        try self.store.write(batch, .unlogged)
    }
}

// MARK: - Rows

extension ChunkIndex {
    static func put(_ location: Location, of name: ChunkName, into batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: 33)
        writer.write(UInt8(1))
        writer.write(location.segment)
        writer.write(location.offset)
        writer.write(location.sealedBytes)
        writer.write(location.frameCount)
        writer.write(location.slot.rawValue)
        writer.write(location.storedAt.milliseconds)
        let key = Self.key(name)
        batch.put(Self.chunks, key, writer.bytes)
        batch.put(Self.records, Self.key(location.position), key)
    }

    static func removeRecord(at position: Position, from batch: inout WriteBatch) {
        batch.delete(Self.records, Self.key(position))
    }

    static func remove(_ name: ChunkName, from batch: inout WriteBatch) {
        batch.delete(Self.chunks, Self.key(name))
    }

    static func put(_ dead: DeadRecord, into batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: 5)
        writer.write(UInt8(1))
        writer.write(dead.recordBytes)
        batch.put(Self.dead, Self.key(dead), writer.bytes)
    }

    static func remove(_ dead: DeadRecord, from batch: inout WriteBatch) {
        batch.delete(Self.dead, Self.key(dead))
    }

    static func put(_ usage: SegmentUsage, into batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: 34)
        writer.write(UInt8(1))
        writer.write(usage.endBytes)
        writer.write(usage.liveBytes)
        writer.write(usage.deadBytes)
        writer.write(usage.tombstones)
        writer.write(usage.isRemoving)
        batch.put(Self.segments, Self.key(usage.segment), writer.bytes)
    }

    static func removeUsage(of segment: UInt64, from batch: inout WriteBatch) {
        batch.delete(Self.segments, Self.key(segment))
    }

    static func set(_ watermark: Position, in batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: 17)
        writer.write(UInt8(2))
        writer.write(watermark.segment)
        writer.write(watermark.offset)
        batch.put(Self.metadata, Self.watermarkKey, writer.bytes)
    }

    static func set(_ totals: Totals, in batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: 17)
        writer.write(UInt8(1))
        writer.write(totals.chunks)
        writer.write(totals.sealedBytes)
        batch.put(Self.metadata, Self.totalsKey, writer.bytes)
    }

    private static func key(_ name: ChunkName) -> [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.writeBigEndian(name.high)
        writer.writeBigEndian(name.low)
        return writer.bytes
    }

    private static func key(_ segment: UInt64) -> [UInt8] {
        var writer = ByteWriter(capacity: 8)
        writer.writeBigEndian(segment)
        return writer.bytes
    }

    private static func key(_ position: Position) -> [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.writeBigEndian(position.segment)
        writer.writeBigEndian(position.offset)
        return writer.bytes
    }

    private static func key(_ dead: DeadRecord) -> [UInt8] {
        Self.key(dead.name) + Self.key(dead.position)
    }

    private static func name(_ key: [UInt8]) throws(StoreError) -> ChunkName {
        try Self.reading("name", key, version: nil) { reader throws(FormatError) in
            ChunkName(
                high: try reader.readBigEndian(), low: try reader.readBigEndian())
        }
    }

    private static func location(from value: [UInt8]) throws(StoreError) -> Location {
        try Self.reading("place", value) { reader throws(FormatError) in
            Location(
                segment: try reader.read(), offset: try reader.readCounter(field: "offset"),
                sealedBytes: try reader.read(), frameCount: try reader.read(),
                slot: Slot(rawValue: try reader.read()),
                storedAt: Timestamp(milliseconds: try reader.read()))
        }
    }

    private static func usage(_ key: [UInt8], _ value: [UInt8]) throws(StoreError) -> SegmentUsage {
        let segment = try Self.reading("segment", key, version: nil) {
            reader throws(FormatError) -> UInt64 in try reader.readBigEndian()
        }
        return try Self.reading("usage", value) { reader throws(FormatError) in
            SegmentUsage(
                segment: segment, endBytes: try reader.read(), liveBytes: try reader.read(),
                deadBytes: try reader.read(), tombstones: try reader.read(),
                isRemoving: try reader.readBool())
        }
    }

    private static func dead(_ key: [UInt8], _ value: [UInt8]) throws(StoreError) -> DeadRecord {
        let recordBytes = try Self.reading("dead", value) {
            reader throws(FormatError) -> UInt32 in try reader.read()
        }
        return try Self.reading("dead", key, version: nil) { reader throws(FormatError) in
            let name = ChunkName(
                high: try reader.readBigEndian(), low: try reader.readBigEndian())
            let position = Position(
                segment: try reader.readBigEndian(), offset: try reader.readBigEndian())
            guard position.offset < ByteReader.counterLimit else {
                throw .invalid(field: "offset", offset: reader.offset - 8)
            }
            return DeadRecord(name: name, position: position, recordBytes: recordBytes)
        }
    }

    /// Decodes a key or value.
    ///
    /// - Parameter version: The expected first byte, or `nil` for keys, which have no version.
    private static func reading<Value>(
        _ what: String, _ value: [UInt8], version: UInt8? = 1,
        _ read: (inout ByteReader) throws(FormatError) -> Value
    ) throws(StoreError) -> Value {
        do throws(FormatError) {
            var reader = ByteReader(value)
            if let version {
                try reader.readVersion(version)
            }
            let result = try read(&reader)
            try reader.finish()
            return result
        } catch {
            throw .corrupt("\(what) in the chunk index: \(error)")
        }
    }
}
