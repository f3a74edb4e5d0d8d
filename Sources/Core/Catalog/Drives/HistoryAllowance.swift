import OrderedStorage
import Primitives
import Wire

/// Keeps a drive's history (trash and old versions) within its allowance, which equals the quota,
/// both in bytes and in items.
///
/// Short-lived versions are evicted first, oldest first. Trash and all other versions follow, but
/// only after `minRetention`, so that a flood of saves can't push out a good copy.
///
/// The originals of moves to another drive are protected like all trash, or a stolen device could
/// move files away and push them out. But the user has deleted nothing, so meanwhile they take up
/// the quota that they have freed instead of the allowance, as long as no file needs it.
///
/// A version is charged only for what the next newer one doesn't share with it.
struct HistoryAllowance {
    /// A version that was current for less than this is short-lived.
    static let shortLifetime: Duration = .seconds(86_400)
    /// How long trash and long-lived versions are protected from eviction.
    static let minRetention: Duration = .seconds(7 * 86_400)
    /// The maximum number of rows that one log entry reads and writes for evictions in one drive.
    /// Later entries do the rest.
    static let maxRowsPerEntry = 2_048

    /// What recent moves to other drives have put into the trash. It may be too high, since
    /// restoring and purging don't lower it, but it only ever lends quota that is free.
    @Wire struct Moves: WireMessage, Equatable {
        let bytes: UInt64
        let items: UInt64
        let last: Timestamp
    }

    let tree: DriveTree

    /// The allowance, or `nil` if it is unlimited. `ExtendAllowance` doubles it for a while.
    private var limit: (bytes: UInt64, items: UInt64)? {
        guard let bytes = self.tree.drive.quotaBytes, let items = self.tree.drive.maxItems else {
            return nil
        }
        let until = self.tree.drive.allowanceExtendedUntil
        let span = until.map { Lifespan(until: $0, for: ExtendAllowance.duration) }
        let isExtended = span.map { !self.tree.entry.clock.hasEnded($0) } ?? false
        return isExtended ? (bytes.adding(Int64(clamping: bytes)), 2 * items) : (bytes, items)
    }

    private var recentMoves: Moves? {
        guard let moves = self.tree.drive.derived.moves else { return nil }
        return self.tree.entry.clock.age(of: moves.last) < Self.minRetention ? moves : nil
    }

    /// Counts an item that a move to another drive is about to delete.
    func noteMove(of item: Item) {
        guard self.limit != nil else { return }
        let before = self.recentMoves
        self.tree.drive.derived.moves = Moves(
            bytes: min(before?.bytes ?? 0, self.tree.drive.trashBytes) + item.bytes,
            items: min(before?.items ?? 0, self.tree.drive.historyItems) + item.weight,
            last: self.tree.entry.now)
    }

    /// Returns what a version of `sizeBytes` is charged. Even one that shares all its chunks costs
    /// 1 KiB for each block, which stands for its rows.
    static func charge(for sizeBytes: UInt64, sharedBytes: UInt64) -> UInt64 {
        max(sizeBytes - min(sizeBytes, sharedBytes), sizeBytes / (CatalogLimits.blockBytes >> 10))
    }

    /// Returns how many of a version's shared bytes aren't charged. Each further part costs 1 KiB
    /// for its row, which `charge` covers only if the parts are as large as blocks.
    func discount(_ sharedBytes: UInt64, for head: ObjectHead) throws(StoreError) -> UInt64 {
        guard sharedBytes > 0, !head.isInline,
            case .parts(let table) = try self.tree.entry.view.manifest(
                head.manifest, in: self.tree.name)
        else { return sharedBytes }
        let rowBytes = UInt64(max(table.partCount - 1, 0)) << 10
        let charged = Self.charge(for: head.size, sharedBytes: sharedBytes)
        return charged >= rowBytes ? sharedBytes : head.size - min(head.size, rowBytes)
    }

    /// Returns whether another `bytes` fit into the allowance, after evictions if necessary.
    ///
    /// If one entry's budget doesn't suffice to find out, the bytes are accepted provisionally, up
    /// to twice the allowance.
    ///
    /// - Parameter growth: The bytes of free quota that the same change takes.
    func admits(_ bytes: UInt64, items: UInt64 = 0, growth: UInt64 = 0) throws(StoreError) -> Bool {
        let used = self.tree.drive.historyBytes
        guard let limit = self.limit, let plan = try self.plan(adding: bytes, items, growth: growth)
        else { return true }
        // After the quota is lowered, a single file may exceed it. It can still be replaced.
        if plan.missingBytes == 0 || plan.freedBytes >= used, plan.missingItems == 0 { return true }
        return plan.rowsLeft <= 0 && used / 2 <= limit.bytes
            && self.tree.drive.historyItems / 2 <= limit.items
    }

    /// Returns whether a new item of `bytes` may be created. It adds no history, so a full
    /// allowance doesn't stop it.
    ///
    /// But deleting is never refused, so creating and deleting could grow the trash forever. What
    /// exceeds the allowance and can't be evicted therefore takes up free quota.
    func admitsNewItem(of bytes: UInt64, beside root: Item) throws(StoreError) -> Bool {
        let drive = self.tree.drive
        guard let limit, let free = drive.freeBytes(beside: root) else { return true }
        let excessBytes = drive.historyBytes - min(drive.historyBytes, limit.bytes)
        let excessItems = drive.historyItems - min(drive.historyItems, limit.items)
        if excessBytes <= free - min(free, bytes), excessItems < drive.freeItems(beside: root) {
            return true
        }
        return try self.admits(0, growth: bytes)
    }

    /// Evicts unprotected history until another `bytes` fit into the allowance.
    func evict(toFit bytes: UInt64, items: UInt64 = 0) throws(StoreError) {
        guard let plan = try self.plan(adding: bytes, items) else { return }
        self.tree.evictionRowsLeft = plan.rowsLeft
        for key in plan.versions { try self.deleteVersion(at: key) }
        for item in plan.trash { self.tree.markPurged(item) }
    }

    /// Stores an old version of a file and charges it to the allowance.
    func add(_ version: FileVersion, of item: ItemNumber) throws(StoreError) {
        let (tree, head) = (self.tree, version.file.head)
        let key = Tables.fileVersions[tree.name, item, head.version]
        self.recharge(from: 0, to: version.chargedBytes, items: Int64(version.weight))
        try tree.entry.add(key, version)
        tree.spaceCounter.rank(version, over: nil, of: item)
        tree.noteRetention(days: version.retentionDays, since: version.replaced)
        let indexKey = Tables.history[tree.name, version.replaced, key.name].bytes
        if KeyOrder.precedes(indexKey, tree.drive.evictionCursor) {
            tree.drive.evictionCursor = indexKey
        }
    }

    /// Deletes an old version and releases its content.
    ///
    /// The next older version may have shared chunks with it that no newer one has, so it inherits
    /// the charge. That changes its row, which is why callers pass a key and not a row they read.
    func deleteVersion(at key: RowKey<FileVersion>) throws(StoreError) {
        let entry = self.tree.entry
        guard let version = try entry.view.get(key) else { return }
        let head = version.file.head
        self.recharge(from: version.chargedBytes, to: 0, items: -Int64(version.weight))
        try entry.manifests.releaseManifest(of: head, in: self.tree.name)
        try entry.set(key, to: nil)
        let (drive, file, id) = try key.fields(in: Tables.fileVersions)
        self.tree.invalidate(only: file)
        self.tree.spaceCounter.rank(nil, over: version, of: file)
        guard !head.isInline else { return }
        let rest = Tables.fileVersions.prefix(drive, file).after((drive, file, id))
        guard let row = try entry.view.scan(rest).next() else { return }
        var older = try row.value()
        guard older.sharedBytes > 0 else { return }
        let before = older.chargedBytes
        older.sharedBytes -= min(older.sharedBytes, head.size - min(head.size, version.sharedBytes))
        self.recharge(from: before, to: older.chargedBytes)
        entry.put(row.key, older)
    }

    private func recharge(from old: UInt64, to new: UInt64, items: Int64 = 0) {
        self.tree.drive.historyItems = self.tree.drive.historyItems.adding(items)
        let growth = Int64(clamping: new) - Int64(clamping: old)
        self.tree.drive.versionBytes = self.tree.drive.versionBytes.adding(growth)
    }

    private struct Plan {
        /// The bytes that still have to be freed after this plan's evictions.
        var missingBytes: UInt64
        var missingItems: UInt64
        var freedBytes: UInt64 = 0
        /// The entry's remaining row budget after the plan is carried out.
        var rowsLeft: Int
        /// The keys of the versions to delete.
        var versions: [RowKey<FileVersion>] = []
        var trash: [Item] = []

        var isOpen: Bool { (self.missingBytes > 0 || self.missingItems > 0) && self.rowsLeft > 0 }

        mutating func add(_ version: FileVersion, at key: RowKey<FileVersion>) {
            self.versions.append(key)
            self.free(version.chargedBytes, version.weight, rows: version.rowsToDelete)
        }

        mutating func add(_ item: Item) {
            self.trash.append(item)
            self.free(item.bytes, item.weight, rows: 8)
        }

        private mutating func free(_ bytes: UInt64, _ items: UInt64, rows: Int) {
            self.missingItems -= min(self.missingItems, items)
            self.missingBytes -= min(self.missingBytes, bytes)
            self.freedBytes = self.freedBytes.adding(Int64(clamping: bytes))
            self.rowsLeft -= rows
        }
    }

    /// Chooses what to evict. Returns `nil` if `bytes` already fit.
    private func plan(
        adding bytes: UInt64, _ items: UInt64, growth: UInt64 = 0
    ) throws(StoreError) -> Plan? {
        let drive = self.tree.drive
        var needed = drive.historyBytes.adding(Int64(clamping: bytes))
        var weight = drive.historyItems.adding(Int64(clamping: items))
        if let moves = self.recentMoves, let root = try self.tree.view.item(.root) {
            let free = drive.freeBytes(beside: root) ?? 0
            needed -= min(moves.bytes, drive.trashBytes, free - min(free, growth))
            weight -= min(moves.items, drive.historyItems, drive.freeItems(beside: root))
        }
        guard let limit, needed > limit.bytes || weight > limit.items else { return nil }
        var plan = Plan(
            missingBytes: needed - min(needed, limit.bytes),
            missingItems: weight - min(weight, limit.items), rowsLeft: self.tree.evictionRowsLeft)
        try self.addShortLivedVersions(to: &plan)
        try self.addUnprotectedRows(to: &plan)
        return plan
    }

    private func addShortLivedVersions(to plan: inout Plan) throws(StoreError) {
        let view = self.tree.entry.view
        let cursor = view.scan(Tables.history.prefix(self.tree.name))
        let start = self.tree.drive.evictionCursor
        // The cursor saves reading the same long-lived versions and trash for every eviction. It
        // stops at the first short-lived version, because `admits` plans without evicting.
        if !start.isEmpty { cursor.base.seek(start) }
        while plan.isOpen, let indexed = try cursor.next() {
            self.chargeLookup(to: &plan)
            let key = try indexed.fields().2.key(in: Tables.fileVersions)
            if let key, let version = try view.get(key), version.isShortLived {
                plan.add(version, at: key)
            } else if plan.versions.isEmpty {
                self.tree.drive.evictionCursor = indexed.key.bytes + [0]
            }
        }
    }

    private func addUnprotectedRows(to plan: inout Plan) throws(StoreError) {
        guard plan.isOpen else { return }
        // The sums of deleted folders are read from their rows, so flush the cache.
        self.tree.writeFolders()
        let view = self.tree.entry.view
        let cursor = view.scan(Tables.history.prefix(self.tree.name))
        while plan.isOpen, let (_, since, row) = try cursor.next()?.fields() {
            self.chargeLookup(to: &plan)
            guard self.tree.entry.clock.age(of: since) >= Self.minRetention else { return }
            if let key = row.key(in: Tables.fileVersions), let version = try view.get(key) {
                if !version.isShortLived { plan.add(version, at: key) }
            } else if let key = row.key(in: Tables.items), let item = try view.get(key) {
                plan.add(item)
            }
        }
    }

    /// Charges the budget for reading a key of the history index, and its row.
    private func chargeLookup(to plan: inout Plan) {
        plan.rowsLeft -= 2
        self.tree.evictionRowsLeft -= 2
    }
}

extension StoredFile {
    /// Returns whether this content has been current for less than a day at `time`. Content with a
    /// later date may have any age, since the clock went back, so it is protected like old content.
    func isShortLived(at time: Timestamp) -> Bool {
        .zero..<HistoryAllowance.shortLifetime ~= time - self.head.modified
    }
}
