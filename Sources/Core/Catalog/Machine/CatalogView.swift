import OrderedStorage
import Placement
import Primitives
import Wire

/// Typed, read-only access to a group's rows. The underlying reader can be the live state, a
/// snapshot, or the state overlaid with the writes of an entry being applied.
///
/// Every read throws `StoreError` if the store fails or a row is corrupt.
package struct CatalogView: Sendable {
    private let reader: any OrderedReader
    private var meter: MeteredReader?

    package init(_ reader: any OrderedReader) { self.reader = reader }

    /// A view of the same rows that counts `rowsRead`.
    var metered: CatalogView {
        let meter = MeteredReader(over: self.reader)
        var view = CatalogView(meter)
        view.meter = meter
        return view
    }

    /// The number of rows read so far, or 0 unless the view is `metered`.
    var rowsRead: Int { self.meter.map { .max - $0.remainingRows } ?? 0 }

    /// Reads and decodes a row. Values are validated before they are written, so one that can't be
    /// decoded is reported as `StoreError.corrupt`.
    func row<Row: WireMessage>(
        _ family: Family, _ key: [UInt8], as type: Row.Type = Row.self
    ) throws(StoreError) -> Row? {
        guard let value = try self.reader.get(family, key) else { return nil }
        return try Self.decode(value, of: family, key)
    }

    static func decode<Row: WireMessage>(
        _ value: [UInt8], of family: Family, _ key: [UInt8], as type: Row.Type = Row.self
    ) throws(StoreError) -> Row {
        do throws(FormatError) {
            return try Row(decoding: value)
        } catch {
            throw .corrupt("cannot decode row \(Hex.encode(key)) in \(family.name): \(error)")
        }
    }

    /// Parses a row's key, and reports a malformed one as `StoreError.corrupt`.
    static func parse<Value>(
        _ key: [UInt8], with body: ([UInt8]) throws(FormatError) -> Value
    ) throws(StoreError) -> Value {
        do throws(FormatError) { return try body(key) } catch { throw .undecodable(key, error) }
    }

    func value(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.reader.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.reader.scan(family, range)
    }

    /// Returns the rows with a prefix that follow a key, or all of them.
    func scan(_ prefix: [UInt8], after key: [UInt8]?) -> any OrderedCursor {
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        if let key { cursor.seek(key + [0]) }
        return cursor
    }

    /// Answers a query from this view. Only a slot's owner answers for it, so a caller with a stale
    /// group table gets `.slotNotOwned` instead of stale data.
    package func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        if let refusal = try self.refusal(for: query.slot) { return refusal }
        return try query.query.anyAnswer(
            from: query.rules.mayAnswerFromMemory ? self : self.metered)
    }

    /// Answers a search, and keeps the drive's index in `cache`.
    package func answer(
        _ query: SearchQuery, using cache: inout SearchCache
    ) throws(StoreError) -> CatalogAnswer {
        if let refusal = try self.refusal(for: query.slot) { return refusal }
        return SearchQuery.erase(try query.answer(from: self.metered, using: &cache))
    }

    private func refusal(for slot: Slot?) throws(StoreError) -> CatalogAnswer? {
        guard let slot else { return nil }
        switch try self.ownership(of: slot) {
        case .owned: return nil
        case .released(let epoch, _): return .slotNotOwned(epoch)
        case nil: return .slotNotOwned(Epoch(0))
        }
    }

    package var users: UsersView { UsersView(self) }
    package func drive(_ name: BucketName) -> DriveView { DriveView(self, name) }

    // Any group.

    package func applied() throws(StoreError) -> AppliedPosition? {
        try self.row(CatalogFamilies.rows, CatalogKeys.applied)
    }

    package func session(_ id: SessionID) throws(StoreError) -> Session? {
        try self.row(CatalogFamilies.rows, CatalogKeys.session(id))
    }

    package func sessionCount() throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.sessionCount) ?? 0
    }

    /// Returns the least recently used session and the time of its last use.
    func oldestSession() throws(StoreError) -> (SessionID, Timestamp)? {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.sessionAges))
        guard let pair = try cursor.next() else { return nil }
        return try Self.parse(pair.key, with: CatalogKeys.session(ofAge:))
    }

    // Data groups.

    package func ownership(of slot: Slot) throws(StoreError) -> SlotOwnership? {
        try self.row(CatalogFamilies.rows, CatalogKeys.slot(slot))
    }

    func owns(_ slot: Slot) throws(StoreError) -> Bool {
        if case .owned = try self.ownership(of: slot) { true } else { false }
    }

    /// Returns the slots in `range` that the group owns or once owned, in ascending order.
    package func ownerships(
        of range: SlotRange
    ) throws(StoreError) -> [(Slot, SlotOwnership)] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.slots(range))
        var known: [(Slot, SlotOwnership)] = []
        while let pair = try cursor.next() {
            let slot = try Self.parse(pair.key, with: CatalogKeys.slot(ofKey:))
            known.append(
                (slot, try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)))
        }
        return known
    }

    package func bucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        try self.row(CatalogFamilies.rows, CatalogKeys.bucket(name))
    }

    package func hasBucket(_ name: BucketName) throws(StoreError) -> Bool {
        try self.reader.get(CatalogFamilies.rows, CatalogKeys.bucket(name)) != nil
    }

    /// Returns whether the bucket has any object version or delete marker.
    package func hasObjects(_ bucket: BucketName) throws(StoreError) -> Bool {
        let heads = KeyRange(prefix: CatalogKeys.bucketPrefix(of: bucket))
        if try self.scan(CatalogFamilies.heads, heads).next() != nil { return true }
        let versions = KeyRange(prefix: CatalogKeys.versions(of: bucket))
        return try self.scan(CatalogFamilies.rows, versions).next() != nil
    }

    package func head(
        _ key: ObjectKey, in bucket: BucketName
    ) throws(StoreError) -> ObjectHead? {
        try self.row(CatalogFamilies.heads, CatalogKeys.head(key, in: bucket))
    }

    package func manifest(
        _ id: ManifestID, in bucket: BucketName
    ) throws(StoreError) -> Manifest? {
        try self.row(CatalogFamilies.manifests, CatalogKeys.manifest(id, in: bucket))
    }

    /// Returns the number of versions and parts that reference the manifest, which must exist.
    package func references(
        to id: ManifestID, in bucket: BucketName
    ) throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.manifestReferences(id, in: bucket)) ?? 1
    }

    package func chunk(_ name: ChunkName, in slot: Slot) throws(StoreError) -> ChunkRow? {
        try self.row(CatalogFamilies.rows, CatalogKeys.chunk(name, in: slot))
    }

    /// Returns the result of decoding a file's content, or `nil` if it hasn't been decoded yet.
    package func thumbnails(
        of manifest: ManifestID, in drive: BucketName
    ) throws(StoreError) -> ThumbnailRow? {
        try self.row(CatalogFamilies.rows, CatalogKeys.thumbnail(of: manifest, in: drive))
    }

    package func accessKey(_ id: AccessKeyID) throws(StoreError) -> AccessKey? {
        try self.row(CatalogFamilies.rows, CatalogKeys.accessKey(id))
    }

    // The system group.

    package func cluster() throws(StoreError) -> Cluster? {
        try self.row(CatalogFamilies.rows, CatalogKeys.cluster)
    }

    package func layout() throws(StoreError) -> Layout? {
        try self.row(CatalogFamilies.rows, CatalogKeys.layout)
    }

    package func groupTable() throws(StoreError) -> GroupTable? {
        try self.row(CatalogFamilies.rows, CatalogKeys.groupTable)
    }

    /// Returns the last applied Raft configuration, or `nil` if the group still has its initial
    /// one.
    package func configuration() throws(StoreError) -> [UInt8]? {
        try self.reader.get(CatalogFamilies.rows, CatalogKeys.configuration)
    }

    package func node(_ id: NodeID) throws(StoreError) -> NodeRecord? {
        try self.row(CatalogFamilies.rows, CatalogKeys.node(id))
    }

    /// Returns all nodes in ID order.
    package func nodes() throws(StoreError) -> [NodeRecord] {
        try self.rows(KeyRange(prefix: CatalogKeys.nodes))
    }

    /// Returns all link keys in ID order. Their private keys are wrapped.
    package func linkKeys() throws(StoreError) -> [LinkKey] {
        try self.rows(KeyRange(prefix: CatalogKeys.linkKeys))
    }

    /// Returns the number of changes to node records, or 0 before bootstrap.
    func nodesVersion() throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.nodesVersion) ?? 0
    }

    func maxNodeID() throws(StoreError) -> NodeID {
        NodeID(UInt32(truncatingIfNeeded: try self.counter(CatalogKeys.maxNodeID) ?? 0))
    }

    private func counter(_ key: [UInt8]) throws(StoreError) -> UInt64? {
        try self.row(CatalogFamilies.rows, key, as: StoredCount.self)?.value
    }

    /// Returns all rows in a range. Use it only where `CatalogLimits` bounds their number.
    func rows<Row: WireMessage>(_ range: KeyRange) throws(StoreError) -> [Row] {
        let cursor = self.scan(CatalogFamilies.rows, range)
        var rows: [Row] = []
        while let pair = try cursor.next() {
            rows.append(try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key))
        }
        return rows
    }
}

extension StoreError {
    static func undecodable(_ key: [UInt8], _ error: FormatError) -> Self {
        .corrupt("cannot decode row \(Hex.encode(key)): \(error)")
    }
}
