import OrderedStorage
import Primitives
import Wire

/// The key of a row whose value is a `Value`.
struct RowKey<Value>: Equatable {
    let kind: RowKind
    let bytes: [UInt8]

    static func == (a: Self, b: Self) -> Bool { a.bytes == b.bytes }

    /// The row's name in commands and indexes. Its table must have a section.
    var name: SlotRowName { SlotRowName(section: SlotSection(of: self.kind), key: self.bytes) }

    /// Parses the key, and reports a malformed one as `StoreError.corrupt`.
    func fields<Key>(in table: Table<Key, Value>) throws(StoreError) -> Key.Field {
        do throws(FormatError) { return try table.fields(ofKey: self.bytes) } catch {
            throw .undecodable(self.bytes, error)
        }
    }

    /// Decodes the row's value. Values are validated before they are written, so one that can't be
    /// decoded is reported as `StoreError.corrupt`.
    func decode(_ value: [UInt8]) throws(StoreError) -> Value where Value: WireMessage {
        do throws(FormatError) { return try Value(decoding: value) } catch {
            throw .corrupt(
                "cannot decode row \(Hex.encode(self.bytes)) in \(self.kind.family): \(error)")
        }
    }
}

/// The rows of a table whose keys have a prefix, or a part of them.
struct RowRange<Key: KeyFormat, Value> {
    let table: Table<Key, Value>
    let prefix: [UInt8]
    var start: [UInt8]?
    var end: [UInt8]?

    var keys: KeyRange {
        KeyRange(
            start: self.start ?? self.prefix,
            end: self.end ?? KeyRange.successor(ofPrefix: self.prefix))
    }

    /// Returns the rows from a key on, which must have the prefix, or all of them for `nil`.
    func from(_ key: [UInt8]?) -> Self {
        Self(table: self.table, prefix: self.prefix, start: key ?? self.start, end: self.end)
    }

    func from(_ field: Key.Field) -> Self { self.from(self.table[field].bytes) }

    // The successor of a key in byte order is the key followed by a zero byte.
    func after(_ field: Key.Field?) -> Self { self.from(field.map { self.table[$0].bytes + [0] }) }
    func after(suffix: [UInt8]?) -> Self { self.from(suffix.map { self.prefix + $0 + [0] }) }

    /// Returns the rows with a longer prefix.
    func narrowed(_ rest: (inout KeyWriter) -> Void) -> Self {
        var writer = KeyWriter()
        rest(&writer)
        return Self(table: self.table, prefix: self.prefix + writer.key)
    }
}

/// A row that a scan has read. It is decoded only on demand.
struct ScannedRow<Key: KeyFormat, Value> {
    let key: RowKey<Value>
    fileprivate let bytes: [UInt8]

    /// The size of the encoded value.
    var valueBytes: Int { self.bytes.count }
    var pair: KeyValue { KeyValue(key: self.key.bytes, value: self.bytes) }

    func fields() throws(StoreError) -> Key.Field {
        try self.key.fields(in: Table<Key, Value>(kind: self.key.kind))
    }

    func value() throws(StoreError) -> Value where Value: WireMessage {
        try self.key.decode(self.bytes)
    }
}

/// Reads a `RowRange` in key order.
struct TableCursor<Key: KeyFormat, Value> {
    let table: Table<Key, Value>
    let base: any OrderedCursor

    func next() throws(StoreError) -> ScannedRow<Key, Value>? {
        guard let row = try self.base.next() else { return nil }
        return ScannedRow(key: RowKey(kind: self.table.kind, bytes: row.key), bytes: row.value)
    }

    func seek(_ key: RowKey<Value>) { self.base.seek(key.bytes) }
    func seek(after key: RowKey<Value>) { self.base.seek(key.bytes + [0]) }
    func seek(_ rows: RowRange<Key, Value>) { self.base.seek(rows.keys.start) }

    /// Skips rows of a bucket. They always have an end, because bucket names never contain 0xFF.
    func seek(past rows: RowRange<Key, Value>) {
        if let end = rows.keys.end { self.base.seek(end) }
    }
}
