import OrderedStorage
import Primitives
import Wire

/// Estimates the total size of the referenced chunks in the next slots, from a sample of each.
@Wire public struct ChunkSizesQuery: Query {
    public static let rules = QueryRules(tag: 139, mayAnswerFromMemory: false)
    /// The number of rows after which no further slot is begun.
    public static let maxRows = 8_192

    public let from: Slot
    /// The size from which a chunk is large.
    public let thresholdBytes: UInt32
    @Limit(Self.maxRows) public let rowsPerSlot: Int

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ChunkSizes> {
        var (sizes, rowsRead) = (ChunkSizes(next: self.from), 0)
        while let first = sizes.next, rowsRead < Self.maxRows {
            let rest = SlotRange(first: first, last: SlotRange.all.last)
            let cursor = view.scan(Tables.chunks.rows(of: rest))
            var pair = try cursor.next()
            sizes.next = nil
            guard let slot = try pair?.fields().slot else { break }
            // `covered` is the share of the slot's hashes that the sample spans, in units of 2^-20.
            // If it spans a quarter, the slot's size is estimated as four times the sample's.
            var (sample, count, covered) = (ChunkSizes(), 0, UInt64(1 << 20))
            while let row = pair, try row.fields().slot == slot {
                count += 1
                guard count <= self.rowsPerSlot else {
                    // Rows are ordered by hash, so this one's says what share has been read.
                    covered = UInt64(try row.fields().name.partition(partitionBits: 20).rawValue)
                    break
                }
                let chunk = try row.value()
                let bytes = chunk.references > 0 ? UInt64(chunk.sealedLength) : 0
                sample.totalBytes += bytes
                if bytes >= self.thresholdBytes { sample.largeBytes += bytes }
                pair = try cursor.next()
            }
            rowsRead += count
            if slot < rest.last { sizes.next = Slot(rawValue: slot.rawValue + 1) }
            guard try view.owns(slot) else { continue }
            sizes.totalBytes &+= (sample.totalBytes << 20) / max(1, covered)
            sizes.largeBytes &+= (sample.largeBytes << 20) / max(1, covered)
        }
        return .found(sizes)
    }
}

/// The result of a `ChunkSizesQuery`. It counts one copy of each chunk.
@Wire public struct ChunkSizes: WireMessage, Equatable {
    public var totalBytes: UInt64 = 0
    public var largeBytes: UInt64 = 0
    /// The slot with which to continue, if any.
    public var next: Slot? = nil
}
