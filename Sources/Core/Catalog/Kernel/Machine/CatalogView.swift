import OrderedStorage
import Placement
import Primitives
import Wire

/// Typed, read-only access to a group's rows. The underlying reader can be the live state, a
/// snapshot, or the state overlaid with the writes of an entry being evaluated.
///
/// Every read throws `StoreError` if the store fails or a row is corrupt.
public struct CatalogView: Sendable {
    private let reader: any OrderedReader
    private var meter: MeteredReader?

    public init(_ reader: any OrderedReader) { self.reader = reader }

    /// Creates a view that counts `rowsRead`, and ends a page when the meter advises it.
    public init(metering meter: MeteredReader) { (self.reader, self.meter) = (meter, meter) }

    /// A view of the same rows that counts `rowsRead`.
    var metered: CatalogView {
        self.meter == nil ? CatalogView(metering: MeteredReader(over: self.reader)) : self
    }

    /// The number of rows read so far, or 0 unless the view is `metered`.
    var rowsRead: Int { self.meter?.rowsRead ?? 0 }
    var shouldFinish: Bool { self.meter?.advice == .finish }

    /// Counts work in memory as rows read.
    func charge(rows: Int) { self.meter?.remainingRows -= rows }

    func get<Value: WireMessage>(_ key: RowKey<Value>) throws(StoreError) -> Value? {
        guard let value = try self.reader.get(key.kind.family, key.bytes) else { return nil }
        return try key.decode(value)
    }

    func contains<Value>(_ key: RowKey<Value>) throws(StoreError) -> Bool {
        try self.reader.get(key.kind.family, key.bytes) != nil
    }

    func value(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.reader.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.reader.scan(family, range)
    }

    func scan<Key, Value>(_ rows: RowRange<Key, Value>) -> TableCursor<Key, Value> {
        TableCursor(table: rows.table, base: self.reader.scan(rows.table.kind.family, rows.keys))
    }

    func contains<Key, Value>(_ rows: RowRange<Key, Value>) throws(StoreError) -> Bool {
        try self.scan(rows).next() != nil
    }

    /// Returns the first `limit` results of `read` that aren't `nil`. Omit the limit only where
    /// `CatalogLimits` bounds the number of rows.
    func collect<Key, Value, Element>(
        _ rows: RowRange<Key, Value>, limit: Int = .max,
        _ read: (ScannedRow<Key, Value>) throws(StoreError) -> Element?
    ) throws(StoreError) -> [Element] {
        let cursor = self.scan(rows)
        var elements: [Element] = []
        while elements.count < limit, let row = try cursor.next() {
            if let element = try read(row) { elements.append(element) }
        }
        return elements
    }

    func values<Key, Value: WireMessage>(
        _ rows: RowRange<Key, Value>, limit: Int = .max
    ) throws(StoreError) -> [Value] {
        try self.collect(rows, limit: limit) { (row) throws(StoreError) in try row.value() }
    }

    /// Returns the first `limit` values that are in slots that the group owns.
    func ownedValues<Key, Value: WireMessage>(
        _ rows: RowRange<Key, Value>, limit: Int
    ) throws(StoreError) -> [Value] {
        try self.collect(rows, limit: limit) { (row) throws(StoreError) in
            try self.owns(row.key.name) ? row.value() : nil
        }
    }

    /// Returns one page of a table, by slot and name. Skips slots that the group doesn't own, whose
    /// rows may still be being imported.
    func ownedPage<Name, Value: WireMessage>(
        of table: Table<ByName<Name>, Value>, after last: Name?, limit: Int
    ) throws(StoreError) -> Page<Value, Name> {
        try PageBudget(limit, in: self).page(of: self.scan(table.all.after(last))) {
            (row) throws(StoreError) in
            (try self.owns(row.key.name) ? row.value() : nil, try row.fields())
        }
    }

    /// Answers a query from this view. Only a slot's owner answers for it, so a caller with a stale
    /// group table gets `.slotNotOwned` instead of stale data.
    public func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        if let refusal = try self.refusal(for: query.slot) { return refusal }
        return try query.query.anyAnswer(
            from: query.rules.mayAnswerFromMemory ? self : self.metered)
    }

    /// Answers a search, and keeps the drive's index in `loan`.
    ///
    /// - Parameter isOverdue: Whether to answer now, with whatever has been found.
    public func answer(
        _ query: SearchQuery, using loan: inout SearchCache.Loan,
        isOverdue: @escaping () -> Bool = { false }
    ) throws(StoreError) -> CatalogAnswer {
        if let refusal = try self.refusal(for: query.slot) { return refusal }
        return SearchQuery.erase(
            try query.answer(from: self.metered, using: &loan, isOverdue: isOverdue))
    }

    private func refusal(for slot: Slot?) throws(StoreError) -> CatalogAnswer? {
        guard let slot else { return nil }
        switch try self.ownership(of: slot) {
        case .owned: return nil
        case .released(let epoch, _): return .slotNotOwned(epoch)
        case nil: return .slotNotOwned(Epoch(0))
        }
    }

    public var users: UsersView { UsersView(self) }
    public func drive(_ name: BucketName) -> DriveView { DriveView(self, name) }

    // Any group.

    public func applied() throws(StoreError) -> AppliedPosition? {
        try self.get(Tables.applied.key)
    }

    public func stream(_ id: CommandStreamID) throws(StoreError) -> CommandStream? {
        try self.get(Tables.streams[id])
    }

    public func streamCount() throws(StoreError) -> UInt64 {
        try self.get(Tables.streamCount.key)?.value ?? 0
    }

    // Data groups.

    public func ownership(of slot: Slot) throws(StoreError) -> SlotOwnership? {
        try self.get(Tables.slots[slot])
    }

    func owns(_ slot: Slot) throws(StoreError) -> Bool {
        if case .owned = try self.ownership(of: slot) { true } else { false }
    }

    func owns(_ row: SlotRowName) throws(StoreError) -> Bool {
        if let slot = row.slot { try self.owns(slot) } else { false }
    }

    /// Returns the slots in `range` that the group owns or once owned, in ascending order.
    public func ownerships(of range: SlotRange) throws(StoreError) -> [(Slot, SlotOwnership)] {
        try self.collect(Tables.slots.rows(of: range)) { (row) throws(StoreError) in
            (try row.fields(), try row.value())
        }
    }

    public func indexBuild() throws(StoreError) -> IndexBuild? {
        try self.get(Tables.indexBuild.key)
    }

    public func bucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        try self.get(Tables.buckets[name])
    }

    public func hasBucket(_ name: BucketName) throws(StoreError) -> Bool {
        try self.contains(Tables.buckets[name])
    }

    /// Returns whether the bucket has any object version or delete marker.
    public func hasObjects(_ bucket: BucketName) throws(StoreError) -> Bool {
        if try self.contains(Tables.heads.prefix(bucket)) { return true }
        return try self.contains(Tables.versions.prefix(bucket))
    }

    public func head(_ key: ObjectKey, in bucket: BucketName) throws(StoreError) -> ObjectHead? {
        try self.get(Tables.heads[bucket, key.utf8])
    }

    public func manifest(_ id: ManifestID, in bucket: BucketName) throws(StoreError) -> Manifest? {
        try self.get(Tables.manifests[bucket, id])
    }

    /// Returns the number of versions and parts that reference the manifest, which must exist.
    public func references(to id: ManifestID, in bucket: BucketName) throws(StoreError) -> UInt64 {
        try self.get(Tables.manifestReferences[bucket, id])?.value ?? 1
    }

    /// Returns the row of a chunk, given its name or that of any of its fragments.
    public func chunk(_ name: ChunkName, in slot: Slot) throws(StoreError) -> ChunkRow? {
        try self.get(Tables.chunks[ChunkKey(slot: slot, name: name.whole)])
    }

    func chunk(_ key: ChunkKey) throws(StoreError) -> ChunkRow? {
        try self.chunk(key.name, in: key.slot)
    }

    /// Returns the result of decoding a file's content, or `nil` if it hasn't been decoded yet.
    public func thumbnails(
        of manifest: ManifestID, in drive: BucketName
    ) throws(StoreError) -> ThumbnailRow? {
        try self.get(Tables.thumbnails[drive, manifest])
    }

    /// Returns the coverage of the last `CoverNewDrives`.
    public func coverageOfNewDrives() throws(StoreError) -> Coverage {
        try self.get(Tables.coverage.key) ?? Coverage()
    }

    public func accessKey(_ id: AccessKeyID) throws(StoreError) -> AccessKey? {
        try self.get(Tables.accessKeys[id])
    }

    // The system group.

    public func cluster() throws(StoreError) -> Cluster? { try self.get(Tables.cluster.key) }

    public func layout() throws(StoreError) -> Layout? { try self.get(Tables.layout.key) }

    public func groupTable() throws(StoreError) -> GroupTable? {
        try self.get(Tables.groupTable.key)
    }

    /// Returns the last applied Raft configuration, or `nil` if the group still has its initial
    /// one.
    public func configuration() throws(StoreError) -> [UInt8]? {
        try self.reader.get(CatalogFamilies.rows, Tables.configuration.key.bytes)
    }

    public func node(_ id: NodeID) throws(StoreError) -> NodeRecord? {
        try self.get(Tables.nodes[id])
    }

    /// Returns all nodes in ID order.
    public func nodes() throws(StoreError) -> [NodeRecord] { try self.values(Tables.nodes.all) }

    /// Returns all URL signing keys in ID order. Their private keys are wrapped.
    public func urlKeys() throws(StoreError) -> [URLKey] { try self.values(Tables.urlKeys.all) }

    /// Returns the number of changes to node records, or 0 before bootstrap.
    func nodesVersion() throws(StoreError) -> UInt64 {
        try self.get(Tables.nodesVersion.key)?.value ?? 0
    }

    func maxNodeID() throws(StoreError) -> NodeID {
        NodeID(UInt32(truncatingIfNeeded: try self.get(Tables.maxNodeID.key)?.value ?? 0))
    }
}

extension StoreError {
    static func undecodable(_ key: [UInt8], _ error: FormatError) -> Self {
        .corrupt("cannot decode row \(Hex.encode(key)): \(error)")
    }
}
