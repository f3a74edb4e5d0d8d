import OrderedStorage
import Primitives

/// Copies the rows of slots in batches while they are being written. If the receiver applies the
/// batches in order, then once `isFinished` it has the rows as of the last batch.
///
/// The scan reads one fixed view, so that a witness can confirm its `digest`. But it supplies only
/// the keys: each batch takes the values from a new snapshot. Before taking that, the caller
/// collects the rows written since the previous one, which are sent too. The caller must begin to
/// collect before the view is taken, and collect a row only after it is written, or the copy could
/// read the old value and never revisit it.
public struct SlotCopy: Sendable {
    public let slots: SlotRange
    private let view: any OrderedReader
    /// The digest of the view's rows that have been scanned.
    public private(set) var digest = RowDigest()
    /// The first row not yet scanned, or `nil` at the end.
    private var position: SlotRowName?
    /// The rows that were written, and haven't been read since.
    private var dirty: Set<SlotRowName> = []

    /// The maximum number of rows waiting to be read again. They take about 16 MB.
    public static let maxDirtyRows = 65_536

    public init(of slots: SlotRange, in view: any OrderedReader) {
        self.slots = slots
        self.view = view
        self.position = SlotRowName(section: .first, key: SlotSection.first.keys(of: slots).start)
    }

    /// Whether every row has been read at least once.
    public var hasScannedAll: Bool { self.position == nil }
    public var isFinished: Bool { self.position == nil && self.dirty.isEmpty }
    /// Whether the copy can't keep up with the writes and must be restarted.
    public var isOverrun: Bool { self.dirty.count > Self.maxDirtyRows }

    /// Reads the next batch. This may block on the disk.
    ///
    /// - Parameters:
    ///   - written: The slots' rows written between the previous batch and the snapshot `reader`.
    ///   - limit: The batch ends with the row that reaches this size.
    /// - Throws: `StoreError` if the store fails.
    public mutating func nextBatch(
        over reader: any OrderedReader, written: [SlotRowName], limitBytes limit: Int
    ) throws(StoreError) -> [ImportedRow] {
        self.dirty.formUnion(written)
        var rows: [ImportedRow] = []
        var sizeBytes = 0
        func isFull() -> Bool {
            sizeBytes >= limit || rows.count >= CatalogLimits.rowsPerImport
        }
        func add(_ name: SlotRowName) throws(StoreError) {
            let row = ImportedRow(name: name, value: try reader.get(name.section.family, name.key))
            rows.append(row)
            sizeBytes += row.sizeBytes
        }
        for row in self.dirty.sorted() {
            guard !isFull() else { return rows }
            try add(row)
            self.dirty.remove(row)
        }
        while let position = self.position, !isFull() {
            let range = KeyRange(
                start: position.key, end: position.section.keys(of: self.slots).end)
            let cursor = self.view.scan(position.section.family, range)
            while !isFull(), let pair = try cursor.next() {
                self.digest.add(pair, in: position.section.family)
                try add(SlotRowName(section: position.section, key: pair.key))
                // Only a write may explain another value. A lookup that fails to find the row
                // would otherwise delete what the witness has confirmed.
                if rows.last?.value != pair.value,
                    try self.view.get(position.section.family, pair.key) != pair.value
                {
                    throw .corrupt("a lookup and a scan disagree on \(Hex.encode(pair.key))")
                }
                // Appending a zero byte gives the lowest key after this one.
                self.position = SlotRowName(section: position.section, key: pair.key + [0])
            }
            guard !isFull() else { break }
            self.position = position.section.next.map {
                SlotRowName(section: $0, key: $0.keys(of: self.slots).start)
            }
        }
        return rows
    }
}
