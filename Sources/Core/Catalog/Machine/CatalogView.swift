package import OrderedStorage
package import Placement
package import Primitives
internal import Wire

/// Reads the rows of a group as values. The reader can be the current state, a snapshot, or the
/// state with the changes of an entry that is being applied.
package struct CatalogView: Sendable {
    private let reader: any OrderedReader

    package init(_ reader: any OrderedReader) { self.reader = reader }

    /// A row that can't be read is a fault of the store, because its value was checked before it
    /// was written.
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
            throw .corrupt("\(family) \(Hex.encode(key)) is no \(type): \(error)")
        }
    }

    func value(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.reader.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.reader.scan(family, range)
    }

    /// Answers a query from this one view. Only the owner of a slot answers for it, so that a reader with an
    /// old group table gets a refusal instead of an old state.
    package func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        if let slot = query.slot {
            switch try self.ownership(of: slot) {
            case .owned: break
            case .released(let epoch, _): return .slotNotOwned(epoch)
            case nil: return .slotNotOwned(Epoch(0))
            }
        }
        return try query.query.anyAnswer(from: self)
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

    /// The session that was silent longest, and when it was last used.
    func oldestSession() throws(StoreError) -> (SessionID, Timestamp)? {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.sessionAges))
        guard let pair = try cursor.next() else { return nil }
        do throws(FormatError) {
            return try CatalogKeys.session(ofAge: pair.key)
        } catch {
            throw .corrupt("rows \(Hex.encode(pair.key)) is no session's age: \(error)")
        }
    }

    // Data groups.

    package func ownership(of slot: Slot) throws(StoreError) -> SlotOwnership? {
        try self.row(CatalogFamilies.rows, CatalogKeys.slot(slot))
    }

    /// The slots of a range that the group owns or has owned, in their order.
    package func ownerships(
        of range: SlotRange
    ) throws(StoreError) -> [(Slot, SlotOwnership)] {
        let cursor = self.scan(CatalogFamilies.rows, CatalogKeys.slots(range))
        var known: [(Slot, SlotOwnership)] = []
        while let pair = try cursor.next() {
            let slot: Slot
            do throws(FormatError) {
                slot = try CatalogKeys.slot(ofKey: pair.key)
            } catch {
                throw .corrupt("rows \(Hex.encode(pair.key)) is no slot: \(error)")
            }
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

    /// Whether the bucket has any version of any object, or a delete marker.
    package func hasObjects(_ bucket: BucketName) throws(StoreError) -> Bool {
        let heads = KeyRange(prefix: CatalogKeys.members(of: bucket))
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

    /// How many versions and parts refer to the manifest, provided that it exists.
    package func references(
        to id: ManifestID, in bucket: BucketName
    ) throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.manifestReferences(id, in: bucket)) ?? 1
    }

    package func chunk(_ name: ChunkName, in slot: Slot) throws(StoreError) -> ChunkRow? {
        try self.row(CatalogFamilies.rows, CatalogKeys.chunk(name, in: slot))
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

    /// The configuration that was applied last, as Raft encoded it. Nil while the group has its
    /// first one.
    package func configuration() throws(StoreError) -> [UInt8]? {
        try self.reader.get(CatalogFamilies.rows, CatalogKeys.configuration)
    }

    package func node(_ id: NodeID) throws(StoreError) -> NodeRecord? {
        try self.row(CatalogFamilies.rows, CatalogKeys.node(id))
    }

    /// By ascending identity.
    package func nodes() throws(StoreError) -> [NodeRecord] {
        try self.rows(KeyRange(prefix: CatalogKeys.nodes))
    }

    /// By ascending identity. The private keys are sealed.
    package func linkKeys() throws(StoreError) -> [LinkKey] {
        try self.rows(KeyRange(prefix: CatalogKeys.linkKeys))
    }

    /// The greatest incarnation given out; 0 before the first.
    package func greatestIncarnation() throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.incarnation) ?? 0
    }

    /// How often the nodes' records have changed; 0 before the cluster was made.
    func nodesVersion() throws(StoreError) -> UInt64 {
        try self.counter(CatalogKeys.nodesVersion) ?? 0
    }

    func greatestNode() throws(StoreError) -> NodeID {
        NodeID(UInt32(truncatingIfNeeded: try self.counter(CatalogKeys.greatestNode) ?? 0))
    }

    private func counter(_ key: [UInt8]) throws(StoreError) -> UInt64? {
        try self.row(CatalogFamilies.rows, key, as: Counter.self)?.value
    }

    /// All rows of a range. Only for rows whose number is bounded by `CatalogLimits`.
    private func rows<Row: WireMessage>(_ range: KeyRange) throws(StoreError) -> [Row] {
        let cursor = self.scan(CatalogFamilies.rows, range)
        var rows: [Row] = []
        while let pair = try cursor.next() {
            rows.append(try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key))
        }
        return rows
    }
}
