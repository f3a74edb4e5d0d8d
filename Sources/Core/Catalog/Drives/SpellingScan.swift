import OrderedStorage
import Primitives

/// Reads the children of a folder whose spelling may lie between two bounds in byte order.
///
/// Rows are keyed by `FoldedName`, so the names in an interval don't form one range of keys. But
/// they lie in a few. Take the interval from `img08` to `img21`. Each name in it has a *stem*,
/// which is a prefix of a bound, and then one of some bytes:
///
///     img0 and a byte from 8 up      img and the byte 1      img2 and a byte up to 1
///
/// Folding a stem and those bytes gives ranges of keys. They also have other spellings, such as
/// `IMG15`, which the caller must drop. In the same way `B` to `a` covers nearly all keys, since
/// any row may turn out to begin in upper case.
///
/// Invariant: the scan returns every child within the bounds, and no child twice. A folder's name
/// counts with a slash at its end.
struct SpellingScan {
    /// The keys from `start` up to, but not including, `end`.
    private typealias Keys = (start: [UInt8], end: [UInt8])

    /// No UTF-8 contains this byte, so a prefix with it sorts after all texts with that prefix.
    static let endByte: UInt8 = 0xff
    /// The bytes of a bound that count beyond the prefix that both share. Each costs a stem.
    private static let maxStems = 8
    /// The ASCII that other characters fold to: U+037E, U+1FEF, `ı`, the Kelvin sign and `ſ`.
    private static let foldedToASCII = Array(";`iks".utf8)
    private static let slash = UInt8(ascii: "/")

    private let view: CatalogView
    private let rows: RowRange<Tables.ItemKey, Item>
    private let lower: [UInt8]
    private var ranges: [Keys] = []
    /// The parts of the folder that remain to be read, with the next one last.
    private var parts: [Keys] = []
    private var cursor: TableCursor<Tables.ItemKey, Item>?
    /// The end of the range that the cursor is in, or empty if that isn't known.
    private var rangeEnd: [UInt8] = []

    /// Starts a scan. Both bounds are included, and may have a slash only as their last byte.
    init(of folder: ItemNumber, in drive: DriveView, from lower: [UInt8], through upper: [UInt8]) {
        self.view = drive.view
        self.rows = Tables.children(of: folder, in: drive.name)
        self.lower = lower
        // The names that follow the lower bound most closely tend to follow its key too. Reading
        // those first lets the caller narrow the scan before it comes to the rest.
        let prefix = self.rows.prefix
        let middle = prefix + FoldedName.of(String(repairing: Self.name(in: lower)))
        self.parts = [(prefix, middle), (middle, prefix + [Self.endByte])]
        self.narrow(through: upper)
    }

    /// Returns the next child, in no particular order, or `nil` at the end.
    mutating func next() throws(StoreError) -> Item? {
        while let cursor = self.cursor ?? self.openPart() {
            guard let row = try cursor.next() else {
                self.cursor = nil
                continue
            }
            let key = row.key.bytes
            if key.lexicographicallyPrecedes(self.rangeEnd) { return try row.value() }
            guard let range = self.firstRange(endingAfter: key) else {
                self.cursor = nil
                continue
            }
            self.rangeEnd = range.end
            guard key.lexicographicallyPrecedes(range.start) else { return try row.value() }
            cursor.seek(self.rows.from(range.start))
        }
        return nil
    }

    /// Replaces the upper bound with one that is no higher.
    mutating func narrow(through upper: [UInt8]) {
        (self.ranges, self.rangeEnd) = ([], [])
        guard !upper.lexicographicallyPrecedes(self.lower) else { return }
        guard !self.lower.isEmpty || upper != [Self.endByte] else {
            return self.add(self.rows.prefix, followedBy: 0, Int(Self.endByte))
        }
        guard upper != self.lower else {
            guard let key = self.key(of: Self.name(in: upper)) else { return }
            return self.ranges.append((key, key + [0]))
        }
        let shared = zip(self.lower, upper).prefix { $0 == $1 }.count
        let low = self.lower.prefix(shared + Self.maxStems)
        let high = upper.prefix(shared + Self.maxStems)
        // A bound's own byte leads to its next stem, and is included only if there is none.
        func first(at index: Int) -> Int {
            index < low.count ? Int(low[index]) + (index + 1 < low.count ? 1 : 0) : 0
        }
        func last(at index: Int) -> Int { Int(high[index]) - (index + 1 < high.count ? 1 : 0) }
        self.add(stem: high[..<shared], followedBy: first(at: shared), last(at: shared))
        for index in low.indices.dropFirst(shared + 1) {
            self.add(stem: low[..<index], followedBy: first(at: index), Int(Self.endByte))
        }
        for index in high.indices.dropFirst(shared + 1) {
            self.add(stem: high[..<index], followedBy: 0, last(at: index))
        }
    }

    // MARK: Reading

    private mutating func openPart() -> TableCursor<Tables.ItemKey, Item>? {
        while let part = self.parts.popLast() {
            guard let range = self.firstRange(endingAfter: part.start) else { continue }
            var rows = self.rows
            rows.start =
                part.start.lexicographicallyPrecedes(range.start) ? range.start : part.start
            rows.end = part.end
            guard rows.keys.start.lexicographicallyPrecedes(part.end) else { continue }
            (self.cursor, self.rangeEnd) = (self.view.scan(rows), range.end)
            return self.cursor
        }
        return nil
    }

    private func firstRange(endingAfter key: [UInt8]) -> Keys? {
        self.ranges.filter { key.lexicographicallyPrecedes($0.end) }
            .min { $0.start.lexicographicallyPrecedes($1.start) }
    }

    // MARK: From names to keys

    /// Adds the key of a stem, and those of the names in which one of some bytes follows it.
    private mutating func add(stem: ArraySlice<UInt8>, followedBy first: Int, _ last: Int) {
        let (upperCase, beyondASCII) = (0x41...0x5a, 0x80...Int(Self.endByte))
        // What precedes an ASCII character folds as it would alone.
        if let key = self.key(of: stem) {
            self.ranges.append((key, key + [0]))
            self.add(key, followedBy: first, min(last, beyondASCII.lowerBound - 1))
            self.add(
                key, followedBy: max(first, upperCase.lowerBound) + 0x20,
                min(last, upperCase.upperBound) + 0x20)
            // The character may combine with a mark after it, as `e` does to `é`.
            self.add(key, followedBy: beyondASCII.lowerBound, beyondASCII.upperBound)
        }
        guard max(first, beyondASCII.lowerBound) <= last else { return }
        // Any other character may fold to almost anything, or combine with what precedes it. So
        // only the part up to the stem's last ASCII character tells something about the key.
        let known = stem.prefix(stem.lastIndex { $0 < 0x80 }.map { $0 + 1 } ?? 0)
        if let key = self.key(of: known) {
            for byte in Self.foldedToASCII { self.add(key, followedBy: Int(byte), Int(byte)) }
            self.add(key, followedBy: beyondASCII.lowerBound, beyondASCII.upperBound)
        }
        if !known.isEmpty, let key = self.key(of: known.dropLast()) {
            self.add(key, followedBy: beyondASCII.lowerBound, beyondASCII.upperBound)
        }
    }

    /// Adds the keys in which one of some bytes follows a prefix.
    private mutating func add(_ prefix: [UInt8], followedBy first: Int, _ last: Int) {
        guard first <= last else { return }
        self.ranges.append((prefix + [UInt8(first)], prefix + [UInt8(last), Self.endByte]))
    }

    /// Returns the row key for a name, or `nil` if it isn't UTF-8, as when it ends within a
    /// character.
    private func key(of name: ArraySlice<UInt8>) -> [UInt8]? {
        String(checking: name).map { self.rows.prefix + FoldedName.of($0) }
    }

    private static func name(in bound: [UInt8]) -> ArraySlice<UInt8> {
        bound.prefix { $0 != Self.slash }
    }
}
