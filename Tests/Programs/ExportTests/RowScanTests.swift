import Export
import OrderedStorage
import Primitives
import Testing
import Wire

/// A store in which seeking to any key in a range fails, as it does for a corrupt block.
final class DamagedReader: OrderedReader {
    private let base: any OrderedReader
    private let bad: KeyRange

    init(_ base: any OrderedReader, bad: KeyRange) { (self.base, self.bad) = (base, bad) }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        if self.bad.contains(key) { throw .corrupt("bad block") }
        return try self.base.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        Cursor(base: self.base.scan(family, range), bad: self.bad)
    }

    private final class Cursor: OrderedCursor {
        let base: any OrderedCursor
        let bad: KeyRange

        init(base: any OrderedCursor, bad: KeyRange) { (self.base, self.bad) = (base, bad) }

        func next() throws(StoreError) -> KeyValue? {
            let pair = try self.base.next()
            if let pair, self.bad.contains(pair.key) { throw .corrupt("bad block") }
            return pair
        }

        func seek(_ key: [UInt8]) { self.base.seek(key) }
    }
}

struct RowScanTests {
    private struct Number: WireMessage {
        let value: UInt8
        func encode(into writer: inout ByteWriter) { writer.write(self.value) }
        init(from reader: inout ByteReader) throws(FormatError) { self.value = try reader.read() }
    }

    @Test(arguments: [0..<0, 0..<3, 4..<7, 8..<10] as [Range<UInt8>])
    func `a scan loses only the rows of a corrupt block`(bad: Range<UInt8>) throws {
        let family = Family(index: 0, name: "rows")
        let store = MemoryStore(families: [family])
        func key(_ number: UInt8) -> [UInt8] { Array("folder/file".utf8) + [number] }
        var batch = WriteBatch()
        for number in UInt8(0)..<10 { batch.put(family, key(number), [number]) }
        try store.write(batch, .unlogged)
        let reader = DamagedReader(
            store, bad: KeyRange(start: key(bad.lowerBound), end: key(bad.upperBound)))

        var scan = RowScan<Number>(reader, family, KeyRange(prefix: Array("folder/".utf8)))
        var found: [UInt8] = []
        while let (_, row) = scan.next() { found.append(row.value) }

        #expect(found == (0..<10).filter { !bad.contains($0) })
        #expect((scan.error == nil) == bad.isEmpty)
    }
}
