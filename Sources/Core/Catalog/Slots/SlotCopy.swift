package import OrderedStorage
internal import Primitives

/// Reads the rows of slots in pieces, while the state changes. The receiver writes the pieces in
/// their order. Once `isFinished` is true, it has the rows as they were when the last piece was
/// read.
///
/// Each piece is read from one frozen view. Before taking the view, the caller collects the rows of
/// the slots that were written since the last one. If such a row is in the part that was already
/// read, it is read again. The copy reads the other rows later anyway. The caller must collect a
/// row only after it was written: otherwise the copy could read the old value, and never read the
/// row again.
package struct SlotCopy: Sendable {
    package let slots: SlotRange
    /// The first row that was not read yet. Nil at the end.
    private var place: SlotRowName?
    /// Rows that were written after they were read.
    private var touched: Set<SlotRowName> = []

    /// The most rows that may wait to be read again. They take some 16 MB.
    package static let maxTouched = 65_536

    package init(of slots: SlotRange) {
        self.slots = slots
        self.place = SlotRowName(
            section: .first, key: SlotSection.first.keys(of: slots).start)
    }

    /// Whether every row was read once.
    package var hasPassedAll: Bool { self.place == nil }
    package var isFinished: Bool { self.place == nil && self.touched.isEmpty }
    /// Whether too many rows wait to be read again. The copy can't keep up with the writes, and
    /// must begin again.
    package var isOverrun: Bool { self.touched.count > Self.maxTouched }

    /// Reads the next piece. Blocking.
    ///
    /// - Parameters:
    ///   - written: the rows of the slots that were written since the last piece, before `reader`.
    ///   - limit: the piece ends with the row that reaches this number of bytes.
    package mutating func piece(
        over reader: any OrderedReader, written: [SlotRowName], limitBytes limit: Int
    ) throws(StoreError) -> [ImportedRow] {
        for row in written where self.isBehind(row) { self.touched.insert(row) }
        var rows: [ImportedRow] = []
        var sizeBytes = 0
        func isFull() -> Bool {
            sizeBytes >= limit || rows.count >= CatalogLimits.rowsPerPiece
        }
        func add(_ name: SlotRowName, _ value: [UInt8]?) {
            let row = ImportedRow(name: name, value: value)
            rows.append(row)
            sizeBytes += row.sizeBytes
        }
        for row in self.touched.sorted() {
            guard !isFull() else { return rows }
            add(row, try reader.get(row.section.family, row.key))
            self.touched.remove(row)
        }
        while let place = self.place, !isFull() {
            let range = KeyRange(
                start: place.key, end: place.section.keys(of: self.slots).end)
            let cursor = reader.scan(place.section.family, range)
            while !isFull(), let pair = try cursor.next() {
                add(SlotRowName(section: place.section, key: pair.key), pair.value)
                self.place = SlotRowName(section: place.section, key: pair.key + [0])
            }
            guard !isFull() else { break }
            self.place = place.section.next.map {
                SlotRowName(section: $0, key: $0.keys(of: self.slots).start)
            }
        }
        return rows
    }

    private func isBehind(_ row: SlotRowName) -> Bool {
        self.place.map { row < $0 } ?? true
    }
}
