import OrderedStorage
import Primitives

/// Copies the rows of slots in batches while they are being written. If the receiver applies the
/// batches in order, then once `isFinished` it has the rows as of the last batch.
///
/// Each batch is read from one snapshot. Before taking the snapshot, the caller collects the rows
/// written since the previous one. Those that the scan has passed are read again; it will reach the
/// others anyway. The caller must collect a row only after it is written, or the copy could read
/// the old value and never revisit it.
public struct SlotCopy: Sendable {
    public let slots: SlotRange
    /// The first row not yet scanned, or `nil` at the end.
    private var position: SlotRowName?
    /// The rows written after they were scanned.
    private var dirty: Set<SlotRowName> = []

    /// The maximum number of rows waiting to be read again. They take about 16 MB.
    public static let maxDirtyRows = 65_536

    public init(of slots: SlotRange) {
        self.slots = slots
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
        for row in written where self.wasScanned(row) { self.dirty.insert(row) }
        var rows: [ImportedRow] = []
        var sizeBytes = 0
        func isFull() -> Bool {
            sizeBytes >= limit || rows.count >= CatalogLimits.rowsPerImport
        }
        func add(_ name: SlotRowName, _ value: [UInt8]?) {
            let row = ImportedRow(name: name, value: value)
            rows.append(row)
            sizeBytes += row.sizeBytes
        }
        for row in self.dirty.sorted() {
            guard !isFull() else { return rows }
            add(row, try reader.get(row.section.family, row.key))
            self.dirty.remove(row)
        }
        while let position = self.position, !isFull() {
            let range = KeyRange(
                start: position.key, end: position.section.keys(of: self.slots).end)
            let cursor = reader.scan(position.section.family, range)
            while !isFull(), let pair = try cursor.next() {
                add(SlotRowName(section: position.section, key: pair.key), pair.value)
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

    private func wasScanned(_ row: SlotRowName) -> Bool {
        self.position.map { row < $0 } ?? true
    }
}
