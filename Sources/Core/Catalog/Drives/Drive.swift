import OrderedStorage
import Primitives
import Wire

/// A drive's frequently changing state, which any change to its tree may update. The drive's key
/// and owner are in its bucket row, which edges cache.
@Wire public struct Drive: WireMessage, Equatable {
    /// A counter, which is added to a log entry's history ID to give the next item's number.
    var nextItem = ItemNumber(rawValue: ItemNumber.root.rawValue + 1)
    /// The quota in bytes for current files, or `nil` if it is unlimited. Trash and old versions
    /// may use the same amount again.
    public internal(set) var quotaBytes: UInt64?
    public internal(set) var trashBytes: UInt64 = 0
    /// The total size of old file versions.
    public internal(set) var versionBytes: UInt64 = 0
    /// Bytes that count against the quota besides the files: unfinished uploads and the owner's
    /// buckets.
    public internal(set) var reservedBytes: UInt64 = 0
    /// The latest change whose tombstone has expired. A client whose cursor is older must list the
    /// whole tree again.
    public internal(set) var changeHorizon = VersionID(rawValue: 0)
    /// A key in the drive's history index that no short-lived version precedes, so that eviction
    /// skips protected rows only once. Empty for the start of the index.
    @Limit(CatalogLimits.rowKeyBytes) var evictionCursor: [UInt8] = []
    /// Files that editors have just renamed to a backup name, oldest first.
    @Limit(AtomicSave.maxBackups) var backups: [AtomicSave.Backup] = []
    @Limit(ChangeStreak.maxPerDrive) var streaks: [ChangeStreak] = []
    /// The number of locks in `Tables.locks`. While it is 0, nothing looks for locks.
    @Limit(Int(UInt16.max)) var lockCount = 0
    /// The number of unfinished uploads in `Tables.fileUploads`.
    @Limit(Int(UInt16.max)) var uploadCount = 0
    /// When the latest `ExtendAllowance` expires, or `nil` if there was none.
    var allowanceExtendedUntil: Timestamp?
    /// The weight of the trash and old versions. See `ItemQuota`.
    public internal(set) var historyItems: UInt64 = 0
    /// The weight of the owner's buckets, which share `maxItems` with the files.
    var bucketItems: UInt64 = 0
    /// The weight of grants, links, unfinished uploads and small parts.
    public internal(set) var auxiliaryItems: UInt64 = 0
    public internal(set) var thumbnailBytes: UInt64 = 0
    /// Whether the editors of the owning team may have share links.
    public internal(set) var allowsMemberLinks = false
    var changes = RationedBudget()
    var audited = RationedBudget()
    var auxiliaryShares = AuxiliaryShares()
    /// Whether the drive has a `Webhook`. If not, writes look for none.
    var hasWebhooks = false
    /// A period that ends when the last of the trash and old versions expires.
    var longestRetention: Range<Timestamp>?
    /// The time of the latest change that has outlived its retention. No rewind goes before it.
    var rewindHorizon: Timestamp?
    /// What edges have reported for the drive and its owner's buckets.
    public internal(set) var uploadVolume: UploadVolume?
    package var derived = DerivedState()

    /// Thumbnails, texts, editing states, and PDFs with grids, may each use the quota, and at least
    /// this much.
    private static let minDerivedBytes: UInt64 = 16 << 20

    init(quotaBytes: UInt64?) { self.quotaBytes = quotaBytes }

    /// Returns the unused quota in bytes, or `nil` if it is unlimited.
    public func freeBytes(beside root: Item) -> UInt64? {
        let used = root.bytes.adding(Int64(clamping: self.reservedBytes))
        return self.quotaBytes.map { $0 - min($0, used) }
    }

    /// The limit on the weight of the files, or `nil` without a quota. History and auxiliary rows
    /// may each have the same again.
    var maxItems: UInt64? {
        self.quotaBytes.map { max($0 / ItemWeight.bytesPerItem, ItemQuota.minItems) }
    }

    /// Returns the weight that can still be added, or `UInt64.max` without a quota.
    func freeItems(beside root: Item) -> UInt64 {
        let used = self.bucketItems.adding(Int64(clamping: root.sums?.weight ?? 0))
        return self.maxItems.map { $0 - min($0, used) } ?? .max
    }

    private var maxDerivedBytes: UInt64 { max(self.quotaBytes ?? .max, Self.minDerivedBytes) }
    var hasSpaceForThumbnails: Bool { self.thumbnailBytes < self.maxDerivedBytes }
    var hasSpaceForEditing: Bool { self.derived.editingBytes < self.maxDerivedBytes }

    func hasSpace(for kind: DerivedKind) -> Bool {
        switch kind {
        case .pdf, .grid: self.derived.pdfBytes < self.maxDerivedBytes
        case .text: self.derived.textBytes < self.maxDerivedBytes
        }
    }

    mutating func addAuxiliaryItems(_ items: Int64, paidBy payer: UInt64?) {
        self.auxiliaryItems = self.auxiliaryItems.adding(items)
        if let payer { self.auxiliaryShares.add(items, paidBy: payer) }
    }

    mutating func addToTrash(_ delta: FolderDelta) {
        self.trashBytes = self.trashBytes.adding(delta.bytes)
        self.historyItems = self.historyItems.adding(delta.weight)
    }

    /// The total size of the trash and old versions.
    var historyBytes: UInt64 { self.trashBytes.adding(Int64(clamping: self.versionBytes)) }
}
