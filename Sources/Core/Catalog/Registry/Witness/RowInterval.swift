import OrderedStorage
import Primitives
import Wire

/// A range of keys in one family of a group's state.
@Wire public struct RowInterval: WireMessage, Equatable {
    @Limit(UInt8(CatalogFamilies.all.count - 1)) private let familyIndex: UInt8
    @Limit(WriteBatch.maxKeyBytes + 1) private let start: [UInt8]
    @Limit(WriteBatch.maxKeyBytes + 1) private let end: [UInt8]?

    public init(_ family: Family, _ keys: KeyRange) {
        (self.familyIndex, self.start, self.end) = (UInt8(family.index), keys.start, keys.end)
    }

    /// Creates the interval that has only a chunk's row.
    public init(rowOf chunk: ChunkKey) {
        let key = Tables.chunks[chunk.with(nil)].bytes
        self.init(CatalogFamilies.rows, KeyRange(start: key, end: key + [0]))
    }

    /// All rows of a group.
    public static let all = CatalogFamilies.all.map { RowInterval($0, .all) }

    /// Returns the rows that a move of these slots copies.
    public static func rows(of slots: SlotRange) -> [RowInterval] {
        SlotSection.allCases.map { RowInterval($0.family, $0.keys(of: slots)) }
    }

    var family: Family { CatalogFamilies.all[Int(self.familyIndex)] }
    var keys: KeyRange { KeyRange(start: self.start, end: self.end) }
}

/// What one bounded step has read from the start of a list of intervals. Replicas with the same
/// rows read the same page.
@Wire public struct RowPage: WireMessage, Hashable {
    public static let maxIntervals = 128
    private static let maxRows = 2_048
    private static let maxBytes = 2 << 20

    public private(set) var digest: RowDigest
    /// The number of intervals that were read to their end.
    @Limit(Self.maxIntervals) private var finishedCount: Int
    /// The key at which the next page begins, or `nil` for the start of the next interval.
    @Limit(WriteBatch.maxKeyBytes + 1) private var next: [UInt8]?

    /// Reads a page, and passes each row to `visit`. This may block on the disk.
    public init(
        of intervals: [RowInterval], in reader: any OrderedReader,
        visit: (KeyValue, Family) throws(StoreError) -> Void = { _, _ in }
    ) throws(StoreError) {
        (self.digest, self.finishedCount, self.next) = (RowDigest(), 0, nil)
        var (count, sizeBytes) = (0, 0)
        for interval in intervals.prefix(Self.maxIntervals) {
            let family = interval.family
            let cursor = reader.scan(family, interval.keys)
            while let row = try cursor.next() {
                self.digest.add(row, in: family)
                try visit(row, family)
                count += 1
                sizeBytes += row.key.count + row.value.count
                guard count >= Self.maxRows || sizeBytes >= Self.maxBytes else { continue }
                self.next = row.key + [0]
                return
            }
            self.finishedCount += 1
        }
    }

    /// Returns what is left of the intervals from which this page was read.
    public func rest(of intervals: [RowInterval]) -> [RowInterval] {
        var rest = Array(intervals.dropFirst(self.finishedCount))
        if let next = self.next, let first = rest.first {
            rest[0] = RowInterval(first.family, KeyRange(start: next, end: first.keys.end))
        }
        return rest
    }
}
