import OrderedStorage
import Primitives
import Wire

/// The declaration of a kind of row, from which its keys, validation, index entries, expiry, slot
/// moves and backups follow. Declare it in `Tables`, and list it in `RowSchema.kinds`.
///
/// A table with a *section* belongs to slots. Its keys begin with the slot, so the rows of
/// consecutive slots form one range. Everything else about a slot's contents is derived from these
/// rows as `IndexEntries`, which the new group rebuilds on import.
struct Table<Key: KeyFormat, Value>: Sendable {
    let kind: RowKind

    var section: SlotSection { SlotSection(of: self.kind) }
    var all: RowRange<Key, Value> { RowRange(table: self, prefix: self.kind.key { _ in }) }

    subscript(field: Key.Field) -> RowKey<Value> {
        RowKey(kind: self.kind, bytes: self.kind.key { Key.write(field, to: &$0) })
    }

    subscript(a: Key.A.Field, b: Key.B.Field) -> RowKey<Value>
    where Key: CompoundKey, Key.Field == (Key.A.Field, Key.B.Field) { self[(a, b)] }

    subscript(a: Key.A.Field, b: Key.B.Field, c: Key.C.Field) -> RowKey<Value>
    where Key: CompoundKey, Key.Field == (Key.A.Field, Key.B.Field, Key.C.Field) { self[(a, b, c)] }

    /// Returns the rows whose first field is `a`.
    func prefix(_ a: Key.A.Field) -> RowRange<Key, Value> where Key: CompoundKey {
        RowRange(table: self, prefix: self.kind.key { Key.A.write(a, to: &$0) })
    }

    func prefix(_ a: Key.A.Field, _ b: Key.B.Field) -> RowRange<Key, Value> where Key: CompoundKey {
        RowRange(table: self, prefix: self.kind.key { Key2<Key.A, Key.B>.write((a, b), to: &$0) })
    }

    /// Returns the rows whose first field is `a`, and whose second begins with `bytes`.
    func prefix(_ a: Key.A.Field, startingWith bytes: [UInt8]) -> RowRange<Key, Value>
    where Key: CompoundKey, Key.B == EscapedBytes {
        self.prefix(a).narrowed { $0.writeEscapedPrefix(bytes) }
    }

    /// Returns the rows of some slots. The keys must begin with the slot.
    func rows(of slots: SlotRange) -> RowRange<Key, Value> {
        let keys = self.kind.keys(of: slots)
        return RowRange(table: self, prefix: self.all.prefix, start: keys.start, end: keys.end)
    }

    func fields(ofKey key: [UInt8]) throws(FormatError) -> Key.Field {
        try Self.parse(key, after: self.kind.byte)
    }

    private static func parse(_ key: [UInt8], after byte: UInt8?) throws(FormatError) -> Key.Field {
        var reader = KeyReader(key)
        if byte != nil { _ = try reader.read(UInt8.self) }
        let fields = try Key.read(from: &reader)
        try reader.finish()
        return fields
    }
}

/// A table whose rows have no values.
typealias IndexTable<Key: KeyFormat> = Table<Key, Void>

extension Table where Key == NoKey {
    var key: RowKey<Value> { self[()] }
}

extension Table where Value == Void {
    init(
        _ byte: UInt8, section: UInt8? = nil, paidBy payer: RowPayer,
        restore: RestoreRule<Key, Value>? = nil
    ) {
        self.kind = RowKind(byte: byte, section: section, payer: payer, restorer: restore?.base) {
            (key) throws(FormatError) in
            try Self.parse(key, after: byte)
        }
    }
}

extension Table where Value: WireMessage {
    typealias Action = @Sendable (Value, RowKey<Value>, OpenEntry) throws(StoreError) -> Void

    /// Declares a table.
    ///
    /// - Parameters:
    ///   - byte: The first byte of the keys in the `rows` family. Those from 0x40 up belong to a
    ///     slot or index a slot's rows; the others belong to the group itself. It never changes.
    ///   - section: The table's number in slot moves. Numbers have no gaps, and never change.
    ///   - payer: What keeps a user from piling up rows.
    ///   - restore: What restoring a backup does with the rows. A table with a section must say.
    ///   - matches: Whether a value may be stored under a key.
    ///   - observer: What must see a row's changes. Commands that it concerns use `OpenEntry.set`.
    ///   - secret: The row's wrapped secret, which is counted and rewrapped.
    ///   - lifespan: How long the row is kept, or `nil` if it never expires.
    ///   - expire: Expires a row instead of just deleting it, or does a bounded part of that work.
    ///     Afterwards the row is deleted, has a later expiry, or stays queued for the rest.
    ///   - expiryWeight: How many rows of other tables expire for each of these when all wait.
    ///   - restamp: Corrects a row whose `Lifespan.stamp` is in the future. By default it expires.
    init(
        _ byte: UInt8? = nil, in family: Family = CatalogFamilies.rows, section: UInt8? = nil,
        paidBy payer: RowPayer, restore: RestoreRule<Key, Value>? = nil,
        matches: (@Sendable (Key.Field, Value) -> Bool)? = nil,
        indexes: (@Sendable (Key.Field, Value) -> IndexEntries)? = nil,
        observer: TableObserver<Value>? = nil,
        secret: (@Sendable (Key.Field, Value) -> (any RowTally)?)? = nil,
        lifespan: (@Sendable (Value) -> Lifespan?)? = nil,
        expire: Action? = nil, expiryWeight: Int = 1, restamp: Action? = nil
    ) {
        let needsKey = matches != nil || indexes != nil || secret != nil
        self.kind = RowKind(
            byte: byte, family: family, section: section, payer: payer, valueType: Value.self,
            restorer: restore?.base, isIndexed: needsKey || lifespan != nil,
            hasSecrets: secret != nil, observer: observer?.base, expiryWeight: expiryWeight,
            parseKey: { (key) throws(FormatError) in try Self.parse(key, after: byte) },
            derive: { (key, bytes) throws(FormatError) in
                let value = try Value(decoding: bytes)
                guard needsKey else { return IndexEntries(lifespan: lifespan?(value)) }
                let fields = try Self.parse(key, after: byte)
                guard matches?(fields, value) ?? true else {
                    throw .invalid(field: "row key", offset: 0)
                }
                var entries = indexes?(fields, value) ?? IndexEntries()
                if let secret { entries.tally = secret(fields, value) }
                entries.lifespan = lifespan?(value)
                return entries
            },
            expire: { (row, bytes, isStampedAhead, entry) throws(StoreError) in
                let key = RowKey<Value>(kind: row.section.kind, bytes: row.key)
                guard let action = isStampedAhead ? restamp ?? expire : expire else {
                    return try entry.set(key, to: nil)
                }
                try action(try key.decode(bytes), key, entry)
            })
    }
}

/// A `Table` without its types, for code that handles rows of any kind.
package final class RowKind: Sendable {
    typealias KeyParser = @Sendable ([UInt8]) throws(FormatError) -> Any
    typealias Derivation = @Sendable (_ key: [UInt8], [UInt8]) throws(FormatError) -> IndexEntries
    typealias Expiry =
        @Sendable (SlotRowName, [UInt8], _ isStampedAhead: Bool, OpenEntry) throws(StoreError) ->
        Void

    package let byte: UInt8?
    let family: Family
    let section: UInt8?
    package let payer: RowPayer
    let valueType: (any WireMessage.Type)?
    /// The `RestoreRule` of a table with a section.
    let restorer: RowRestorer?
    /// Whether the rows have `IndexEntries`. If not, a slot's rows can be erased as one range.
    let isIndexed: Bool
    let hasSecrets: Bool
    let observer: (any RowObserver)?
    let expiryWeight: Int
    let parseKey: KeyParser
    let expire: Expiry?
    private let derive: Derivation?

    fileprivate init(
        byte: UInt8?, family: Family = CatalogFamilies.rows, section: UInt8?, payer: RowPayer,
        valueType: (any WireMessage.Type)? = nil, restorer: RowRestorer?, isIndexed: Bool = false,
        hasSecrets: Bool = false, observer: (any RowObserver)? = nil, expiryWeight: Int = 1,
        parseKey: @escaping KeyParser, derive: Derivation? = nil, expire: Expiry? = nil
    ) {
        invariant(
            (section == nil) == (restorer == nil), "a section and a restore rule belong together")
        invariant(
            !hasSecrets || restorer?.rewrite == nil || restorer?.rewrap != nil,
            "a restored secret must be rewrapped")
        (self.byte, self.family, self.section, self.valueType) = (byte, family, section, valueType)
        (self.restorer, self.isIndexed, self.hasSecrets) = (restorer, isIndexed, hasSecrets)
        (self.payer, self.parseKey, self.derive, self.expire) = (payer, parseKey, derive, expire)
        (self.observer, self.expiryWeight) = (observer, expiryWeight)
    }

    func key(_ fields: (inout KeyWriter) -> Void) -> [UInt8] {
        var writer = KeyWriter(capacity: 96)
        if let byte { writer.write(byte) }
        fields(&writer)
        return writer.key
    }

    func keys(of slots: SlotRange) -> KeyRange {
        KeyRange(
            start: self.key { $0.write(slots.first.rawValue) },
            end: KeyRange.successor(ofPrefix: self.key { $0.write(slots.last.rawValue) }))
    }

    /// Returns a row's index entries, including those in the expiry queues.
    ///
    /// - Throws: `FormatError` if the value can't be decoded or doesn't match the key.
    func indexEntries(of key: [UInt8], _ value: [UInt8]) throws(FormatError) -> IndexEntries {
        guard self.isIndexed, var entries = try self.derive?(key, value) else {
            return IndexEntries()
        }
        if let span = entries.lifespan {
            entries.keys += span.indexKeys(
                of: SlotRowName(section: SlotSection(of: self), key: key))
        }
        return entries
    }

    /// Returns the index entries of a row that was read from the store.
    func indexEntries(ofStored key: [UInt8], _ value: [UInt8]) throws(StoreError) -> IndexEntries {
        do throws(FormatError) { return try self.indexEntries(of: key, value) } catch {
            throw .undecodable(key, error)
        }
    }
}

/// The index entries and aggregates derived from one slot row.
///
/// Commands that import or erase a row update them too, so no queue, index or count includes a
/// missing row or omits an existing one.
struct IndexEntries {
    var keys: [RowKey<Void>] = []
    var tally: (any RowTally)?
    var lifespan: Lifespan?
}

/// What a row adds to a total that its group keeps, such as the secrets under each master key. It
/// follows the row everywhere, so slot moves count it too.
protocol RowTally {
    /// Adds this to the total, or subtracts it.
    func count(in entry: OpenEntry, isAdded: Bool) throws(StoreError)
}

/// Code of an area that sees the changes that commands make to a table. Unlike a `RowTally`, it
/// doesn't see slot moves, in which a row only changes its group.
protocol RowObserver: Sendable {
    /// Notes a change before it is written. A `nil` value deletes the row.
    func note(_ row: SlotRowName, becoming value: [UInt8]?, in entry: OpenEntry) throws(StoreError)
}

/// A `RowObserver` of a table of `Value`s. Areas add a static function for each kind of observer.
struct TableObserver<Value> {
    let base: any RowObserver
}
