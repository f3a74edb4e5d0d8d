internal import OrderedStorage
internal import Primitives
internal import Wire

/// Keeps the trash and the old versions of a drive within their allowance, which equals the quota.
///
/// Short-lived versions are evicted first, the oldest first. Trash and all other versions follow,
/// but only after `minRetention`, so that a flood of saves can't push out a good copy.
struct HistoryAllowance {
    /// A version that was current for less than this is short-lived.
    static let shortLife: Duration = .seconds(86_400)
    /// How long trash and long-lived versions are safe from eviction.
    static let minRetention: Duration = .seconds(7 * 86_400)
    /// Rows that one log entry may read and write to make space in one drive. Later entries do the
    /// rest.
    static let maxRowsPerEntry = 2_048

    let tree: DriveTree

    /// Whether `bytes` more fit into the allowance, if necessary after evictions.
    ///
    /// If one log entry can't find that out, the bytes are accepted on credit, up to twice the
    /// allowance.
    func admits(_ bytes: UInt64) throws(StoreError) -> Bool {
        let used = self.tree.drive.remainsBytes
        guard let quota = self.tree.drive.quotaBytes, let plan = try self.plan(adding: bytes)
        else { return true }
        // After a quota was lowered, a single file may exceed it. It can still be replaced.
        if plan.missingBytes == 0 || plan.freedBytes >= used { return true }
        return plan.rowsLeft <= 0 && used / 2 <= quota
    }

    /// Evicts what may go, until `bytes` more fit into the allowance.
    func evict(toFit bytes: UInt64) throws(StoreError) {
        guard let plan = try self.plan(adding: bytes) else { return }
        self.tree.evictionRowsLeft = plan.rowsLeft
        for (key, version) in plan.versions { try self.tree.delete(version, key) }
        for item in plan.trash { self.tree.markPurged(item) }
    }

    /// Stores an old version of a file, and counts it.
    func add(_ version: FileVersion, of item: ItemNumber) throws(StoreError) {
        let (tree, head) = (self.tree, version.file.head)
        let key = CatalogKeys.fileVersion(head.version, of: item, in: tree.name)
        tree.drive.versionBytes = tree.drive.versionBytes.adding(Int64(clamping: head.size))
        try tree.entry.slotRows.add(FileVersionRows.self, key, version.encoded)
        let row = SlotRowName(section: SlotSection(of: FileVersionRows.self), key: key)
        let indexKey = CatalogKeys.remains(row, since: version.replaced, in: tree.name)
        if KeyOrder.precedes(indexKey, tree.drive.evictionCursor) {
            tree.drive.evictionCursor = indexKey
        }
    }

    private struct Plan {
        /// What must be freed beyond the rows of this plan.
        var missingBytes: UInt64
        var freedBytes: UInt64 = 0
        /// Of the entry's budget, once the plan is carried out.
        var rowsLeft: Int
        var versions: [(key: [UInt8], version: FileVersion)] = []
        var trash: [Item] = []

        var isOpen: Bool { self.missingBytes > 0 && self.rowsLeft > 0 }

        mutating func add(_ version: FileVersion, at key: [UInt8]) {
            self.versions.append((key, version))
            self.free(version.file.head.size, rows: version.rowsToDelete)
        }

        mutating func add(_ item: Item) {
            self.trash.append(item)
            self.free(item.bytes, rows: 8)
        }

        private mutating func free(_ bytes: UInt64, rows: Int) {
            self.missingBytes -= min(self.missingBytes, bytes)
            self.freedBytes = self.freedBytes.adding(Int64(clamping: bytes))
            self.rowsLeft -= rows
        }
    }

    /// Chooses what to evict. Returns `nil` if `bytes` fit as it is.
    private func plan(adding bytes: UInt64) throws(StoreError) -> Plan? {
        let needed = self.tree.drive.remainsBytes.adding(Int64(clamping: bytes))
        guard let quota = self.tree.drive.quotaBytes, needed > quota else { return nil }
        var plan = Plan(missingBytes: needed - quota, rowsLeft: self.tree.evictionRowsLeft)
        try self.addShortLivedVersions(to: &plan)
        try self.addUnprotectedRows(to: &plan)
        return plan
    }

    private func addShortLivedVersions(to plan: inout Plan) throws(StoreError) {
        let cursor = self.scanByAge()
        let start = self.tree.drive.evictionCursor
        if !start.isEmpty { cursor.seek(start) }
        while plan.isOpen, let indexed = try cursor.next() {
            let (row, _) = try self.row(indexedAs: indexed.key, &plan)
            if let version = try self.version(at: row), version.isShortLived {
                plan.add(version, at: row.key)
            } else if plan.versions.isEmpty {
                self.tree.drive.evictionCursor = indexed.key + [0]
            }
        }
    }

    private func addUnprotectedRows(to plan: inout Plan) throws(StoreError) {
        guard plan.isOpen else { return }
        // The sums of deleted folders are read from their rows.
        self.tree.writeFolders()
        let cursor = self.scanByAge()
        while plan.isOpen, let indexed = try cursor.next() {
            let (row, since) = try self.row(indexedAs: indexed.key, &plan)
            guard since + Self.minRetention <= self.tree.entry.now else { return }
            if let version = try self.version(at: row) {
                if !version.isShortLived { plan.add(version, at: row.key) }
            } else if let item = try self.tree.entry.view.row(
                CatalogFamilies.rows, row.key, as: Item.self)
            {
                plan.add(item)
            }
        }
    }

    private func scanByAge() -> any OrderedCursor {
        self.tree.entry.view.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.remains(of: self.tree.name)))
    }

    /// Decodes a key of the index, and charges the reads of the key and of its row.
    private func row(
        indexedAs key: [UInt8], _ plan: inout Plan
    ) throws(StoreError) -> (SlotRowName, since: Timestamp) {
        plan.rowsLeft -= 2
        self.tree.evictionRowsLeft -= 2
        do throws(FormatError) { return try CatalogKeys.remains(ofKey: key) } catch {
            throw .corrupt("\(Hex.encode(key)) names no row: \(error)")
        }
    }

    /// Returns `nil` for an item in the trash.
    private func version(at row: SlotRowName) throws(StoreError) -> FileVersion? {
        guard row.section == SlotSection(of: FileVersionRows.self) else { return nil }
        return try self.tree.entry.view.row(CatalogFamilies.rows, row.key, as: FileVersion.self)
    }
}

extension StoredFile {
    /// Whether this content has been current for less than a day at `time`.
    func isShortLived(at time: Timestamp) -> Bool {
        time < self.head.modified + HistoryAllowance.shortLife
    }
}
