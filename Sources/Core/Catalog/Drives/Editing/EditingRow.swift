import OrderedStorage
import Primitives
import Wire

/// What a drive remembers about a file that was recently saved by `SaveText`.
///
/// `state` and `run` describe the file's current version: any other write of content clears them.
@Wire struct EditingRow: WireMessage, Equatable {
    static let maxReceipts = 64
    /// How long a file must go without a save before search and webhooks get its last one.
    private static let settlingTime: Duration = .seconds(60)
    private static let lifetime: Duration = .seconds(30 * 86_400)

    /// Consecutive saves, of which each has replaced the one before.
    @Wire struct Run: WireMessage, Equatable {
        static let maxSavers = 32

        let start: Timestamp
        /// Those whose saves are in the audit log already. See `ItemWeight.sender`.
        @Limit(Self.maxSavers) var savers: [UInt64] = []
    }

    /// A save, and the change number that it gave to the file.
    @Wire struct Receipt: WireMessage, Equatable {
        let id: UInt64
        let change: VersionID
    }

    var updated: Timestamp
    /// The editors' state, which is stored like the content of a file.
    var state: ObjectHead?
    /// `nil` if the current version wasn't written by a save.
    var run: Run?
    /// The newest comes first.
    @Limit(Self.maxReceipts) var receipts: [Receipt] = []
    /// Whether search and webhooks were woken since the last save.
    var isSettled = true
    /// Whether a link's visitor was ever among the editors. The row then lasts as long as the file.
    /// See `AdmitVisitor`.
    var hadVisitor = false

    var lifespan: Lifespan {
        Lifespan(from: self.updated, for: self.isSettled ? Self.lifetime : Self.settlingTime)
            .stamped(max(self.updated, self.run?.start ?? self.updated))
    }

    /// What the state counts against the drive's allowance, including its rows.
    var chargedBytes: Int64 {
        self.state.map { Int64(clamping: $0.size) &+ Int64(ItemWeight.bytesPerItem) } ?? 0
    }

    /// Corrects a row that was written while the clock was ahead.
    ///
    /// Otherwise search would lack the last save until that date. And the run would resume then, so
    /// that a save would replace text which had been in the file all that time, without a version.
    static func restamp(_ row: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        var next = row
        (next.updated, next.run) = (entry.now, nil)
        try entry.set(key, to: next)
    }

    static func expire(_ row: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let (drive, number) = try key.fields(in: Tables.editing)
        guard let tree = try entry.tree(of: drive) else { return try entry.set(key, to: nil) }
        var next = row
        if row.isSettled {
            try tree.editing.releaseState(of: &next)
            guard row.hadVisitor else { return try entry.set(key, to: nil) }
            (next.run, next.receipts) = (nil, [])
        } else {
            next.isSettled = try tree.editing.settle(number)
        }
        next.updated = entry.now
        try entry.set(key, to: next)
    }
}

/// The trace of a save that a later one has replaced. It outlasts the `RetainedSave`.
@Wire public struct ReplacedSave: WireMessage, Equatable {
    public let version: VersionID
    let replaced: Timestamp
    let replacedChange: VersionID
}

/// Keeps a drive's `EditingRow`s in step with its files.
struct EditingRows {
    let tree: DriveTree

    /// Discards a file's state, and ends its run of saves, before its content is overwritten.
    func fileWillChange(_ number: ItemNumber) throws(StoreError) {
        guard self.tree.drive.derived.wasEdited else { return }
        let key = Tables.editing[self.tree.name, number]
        guard var row = try self.tree.entry.view.get(key) else { return }
        try self.releaseState(of: &row)
        row.run = nil
        try self.tree.entry.set(key, to: row)
    }

    func releaseState(of row: inout EditingRow) throws(StoreError) {
        guard let head = row.state else { return }
        self.tree.drive.derived.charge(editing: 0 &- row.chargedBytes)
        try self.tree.entry.manifests.releaseManifest(of: head, in: self.tree.name)
        row.state = nil
    }

    /// Deletes all rows of an item. Returns `false` if the budget ran out first.
    func purge(_ item: Item, _ left: inout Int) throws(StoreError) -> Bool {
        guard self.tree.drive.derived.wasEdited, !item.isFolder else { return true }
        let (entry, drive) = (self.tree.entry, self.tree.name)
        if var row = try entry.view.get(Tables.editing[drive, item.number]) {
            try self.releaseState(of: &row)
            try entry.set(Tables.editing[drive, item.number], to: nil)
        }
        guard try RetainedSaves(tree: self.tree).delete(of: item.number) != nil else {
            return false
        }
        let saves = entry.view.scan(Tables.replacedSaves.prefix(drive, item.number))
        while let row = try saves.next() {
            guard left > 0, entry.hasSpareRows else { return false }
            left -= 1
            try entry.set(row.key, to: nil)
        }
        return true
    }

    /// Makes a change that wakes neither webhooks nor the indexing of text. Each would cost several
    /// commands for a text that is outdated a second later. `settle` makes up for it.
    func quietly(_ change: () throws -> DriveOutcome) throws -> DriveOutcome {
        let tree = self.tree
        // The entry's earlier commands share the tree, and must still wake them.
        tree.writeFolders()
        let (folders, hadText) = (tree.changedFolders, tree.newWork.contains(.text))
        tree.isTyping = true
        defer { tree.isTyping = false }
        let outcome = try change()
        tree.writeFolders()
        tree.changedFolders = folders
        if !hadText { tree.newWork.removeAll { $0 == .text } }
        return outcome
    }

    /// Wakes what `quietly` didn't. Returns `false` if that has to be repeated later.
    func settle(_ number: ItemNumber) throws(StoreError) -> Bool {
        let (tree, entry) = (self.tree, self.tree.entry)
        guard let item = try tree.view.item(number), item.isPresent,
            let folders = try tree.view.folders(above: item)
        else { return true }
        if tree.drive.hasWebhooks { try tree.wakeWebhooks(on: Set(folders.map(\.number))) }
        let coverage = tree.drive.derived.coverage
        guard coverage.indexesText, WorkKind.text.applies(to: item) else {
            return true
        }
        // A scan that is under way may have begun after the save, and only an idle one goes back.
        let work = DriveWork(.text, in: tree.name)
        guard try entry.view.get(work.key)?.backlog.isScanning != true else { return false }
        try work.wake(at: item.change, in: entry)
        return true
    }
}
