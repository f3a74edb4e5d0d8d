import FileClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Consecutive rows of one family, stored as layers of changes. The first layer has all rows that
/// the page had then, and each later backup adds one if rows have changed.
///
/// Changes are scattered, so storing changed pages whole would store most pages every time.
@Wire struct BackupPage: WireMessage, Equatable {
    /// The key of the first row.
    @Limit(RepositoryFormat.maxBlobBytes) let firstKey: [UInt8]
    /// A keyed hash of the rows, by which the next backup recognizes them.
    let digest: BlobID
    /// The blobs of `RowChange`s, oldest first.
    @Limit(RepositoryFormat.maxBlobBytes) let layers: [BlobID]
    /// The total size of the layers before compression.
    let layerBytes: UInt32
}

/// A row that a layer sets, or deletes if `value` is `nil`.
@Wire struct RowChange: WireMessage, Equatable {
    @Limit(RepositoryFormat.maxBlobBytes) let key: [UInt8]
    @Limit(RepositoryFormat.maxBlobBytes) let value: [UInt8]?

    /// Returns the changes that turn `old` into `new`. All three are in key order.
    static func between(_ old: [KeyValue], and new: [KeyValue]) -> [RowChange] {
        var changes: [RowChange] = []
        var rest = old[...]
        for row in new {
            while let gone = rest.first, gone.key.lexicographicallyPrecedes(row.key) {
                changes.append(RowChange(key: gone.key, value: nil))
                rest.removeFirst()
            }
            if rest.first != row { changes.append(RowChange(key: row.key, value: row.value)) }
            if rest.first?.key == row.key { rest.removeFirst() }
        }
        return changes + rest.map { RowChange(key: $0.key, value: nil) }
    }

    /// Returns `old` with the changes applied. All three are in key order.
    static func apply(_ changes: [RowChange], to old: [KeyValue]) -> [KeyValue] {
        var rows: [KeyValue] = []
        var rest = old[...]
        for change in changes {
            while let kept = rest.first, kept.key.lexicographicallyPrecedes(change.key) {
                rows.append(rest.removeFirst())
            }
            if rest.first?.key == change.key { rest.removeFirst() }
            if let value = change.value { rows.append(KeyValue(key: change.key, value: value)) }
        }
        return rows + rest
    }
}

extension [BackupPage] {
    /// Returns the pages that may have rows in `range`.
    func covering(_ range: KeyRange) -> ArraySlice<BackupPage> {
        let first = self.lastIndex { !range.start.lexicographicallyPrecedes($0.firstKey) } ?? 0
        return self[first...].prefix { page in
            range.end.map { page.firstKey.lexicographicallyPrecedes($0) } ?? true
        }
    }
}

extension BlobIndex {
    /// Reads the pages of one family of a group, in key order.
    func pages(of group: BackupRecord.Group, in family: Family) async throws -> [BackupPage] {
        guard family.index < group.pageLists.count else { return [] }
        return try await self.read(group.pageLists[family.index], as: Listed<BackupPage>.self)
            .elements
    }

    func rows(of page: BackupPage) async throws -> [KeyValue] {
        let layers = await page.layers.concurrentResults { id in
            try await self.read(id, as: Listed<RowChange>.self).elements
        }
        var rows: [KeyValue] = []
        for layer in layers { rows = RowChange.apply(try layer.get(), to: rows) }
        return rows
    }
}
