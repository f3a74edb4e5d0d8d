import Primitives
import Wire

/// A file or folder in a drive.
///
/// It is a value, but copies share their fields until one changes. Queries and APIs pass an item on
/// a dozen times, and copying all fields each time would be a third of a listing's cost.
public struct Item: WireMessage, Equatable {
    /// Only `uniqueBox` gives write access, so a box that is shared never changes. Accesses can't
    /// overlap either, since they go through the item.
    private final class Box: @unchecked Sendable {
        @exclusivity(unchecked) var fields: ItemFields

        init(_ fields: ItemFields) { self.fields = fields }
    }

    private var box: Box

    public var number: ItemNumber { self.box.fields.number }
    /// The parent folder, or the folder that the item was deleted from.
    public internal(set) var folder: ItemNumber {
        get { self.box.fields.folder }
        set { self.uniqueBox().fields.folder = newValue }
    }
    public internal(set) var name: ItemName {
        get { self.box.fields.storedName ?? .root }
        set {
            let name = self.number == .root ? nil : newValue
            self.uniqueBox().fields.storedName = name
        }
    }
    public internal(set) var created: Timestamp {
        get { self.box.fields.created }
        set { self.uniqueBox().fields.created = newValue }
    }
    /// When the item itself last changed.
    public internal(set) var updated: Timestamp {
        get { self.box.fields.updated }
        set { self.uniqueBox().fields.updated = newValue }
    }
    public internal(set) var updatedBy: UserName {
        get { self.box.fields.updatedBy }
        set { self.uniqueBox().fields.updatedBy = newValue }
    }
    /// The change number of the last change to the item itself. Change numbers are unique within a
    /// drive.
    public internal(set) var revision: VersionID {
        get { self.box.fields.revision }
        set { self.uniqueBox().fields.revision = newValue }
    }
    /// The change number of the last change to the item or any descendant.
    public var change: VersionID { self.box.fields.change }
    /// The item's position in its parent's change index. It equals `change`, except that it may lag
    /// for a folder, so that a busy folder is rarely reindexed.
    var listedChange: VersionID { self.box.fields.listedChange }
    public internal(set) var content: Content {
        get { self.box.fields.content }
        set { self.uniqueBox().fields.content = newValue }
    }
    public internal(set) var state: State {
        get { self.box.fields.state }
        set { self.uniqueBox().fields.state = newValue }
    }
    /// When the item was last moved into a location that more users can see. Its earlier history is
    /// hidden from them.
    var shared: DriveMoment? {
        get { self.box.fields.shared }
        set { self.uniqueBox().fields.shared = newValue }
    }
    /// When the item was last moved, renamed or restored, or `nil` if it never was.
    var moved: Timestamp? {
        get { self.box.fields.moved }
        set { self.uniqueBox().fields.moved = newValue }
    }
    /// The change numbers at `created` and `placed`. They order history; times can go back.
    var createdChange: VersionID { self.box.fields.createdChange }
    var placedChange: VersionID {
        get { self.box.fields.placedChange }
        set { self.uniqueBox().fields.placedChange = newValue }
    }
    /// When a folder last got another parent or was restored, or `nil` if it never did.
    var arrivedChange: VersionID? {
        get { self.box.fields.arrivedChange }
        set { self.uniqueBox().fields.arrivedChange = newValue }
    }
    /// A folder's client-defined properties, opaque to the catalog. A file's properties are stored
    /// in its attributes.
    public internal(set) var properties: [UInt8] {
        get { self.box.fields.properties }
        set { self.uniqueBox().fields.properties = newValue }
    }
    /// How long the item stays in the trash, or `nil` if it was never deleted.
    var retentionDays: UInt16? {
        get { self.box.fields.retentionDays }
        set { self.uniqueBox().fields.retentionDays = newValue }
    }
    /// Like `FileDetails.isOwnerOnly`, for a folder.
    public internal(set) var isOwnerOnly: Bool {
        get { self.box.fields.isOwnerOnly }
        set { self.uniqueBox().fields.isOwnerOnly = newValue }
    }
    /// Whether a move to another drive has begun to revoke its links and grants since it last
    /// changed. See `RevokeNestedShareLinks`.
    var isLeaving: Bool {
        get { self.box.fields.isLeaving }
        set { self.uniqueBox().fields.isLeaving = newValue }
    }
    /// The job that created the item, unless somebody else has changed the item itself since.
    public internal(set) var job: JobMark? {
        get { self.box.fields.job }
        set { self.uniqueBox().fields.job = newValue }
    }

    /// The data specific to a folder or a file.
    @Wire public enum Content: WireMessage, Equatable {
        @Tag(1) case folder(FolderSums)
        @Tag(2) case file(StoredFile)
    }

    /// Whether the item is live, in the trash, or permanently deleted.
    @Wire public enum State: WireMessage, Equatable {
        @Tag(0) case present
        /// In the trash. The item can be restored until it expires.
        @Tag(1) case deleted(at: Timestamp, by: UserName)
        /// Permanently deleted. The item's rows are removed incrementally.
        @Tag(2) case purged(at: Timestamp)
    }

    /// Creates a new item.
    init(
        _ number: ItemNumber, in folder: ItemNumber, _ name: ItemName, at time: Timestamp,
        by user: UserName, _ change: VersionID, _ content: Content
    ) {
        self.box = Box(
            ItemFields(
                number: number, folder: folder, storedName: number == .root ? nil : name,
                created: time, updated: time, updatedBy: user, revision: change, change: change,
                listedChange: change, content: content, createdChange: change, placedChange: change
            ))
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        CountedStep.itemDecoding.count()
        self.box = Box(try ItemFields(from: &reader))
    }

    public func encode(into writer: inout ByteWriter) { self.box.fields.encode(into: &writer) }

    public static func == (a: Item, b: Item) -> Bool {
        a.box === b.box || a.box.fields == b.box.fields
    }

    /// Returns the box, after copying it if another item shares it.
    private mutating func uniqueBox() -> Box {
        if !isKnownUniquelyReferenced(&self.box) { self.box = Box(self.box.fields) }
        return self.box
    }

    /// Records a change to the item itself.
    mutating func recordChange(_ change: VersionID) {
        let box = self.uniqueBox()
        box.fields.revision = change
        box.fields.change = change
        box.fields.listedChange = change
        box.fields.isLeaving = false
    }

    /// Records a change to a descendant.
    mutating func recordChange(below change: VersionID) {
        let box = self.uniqueBox()
        box.fields.change = change
        box.fields.isLeaving = false
        if change.entry > box.fields.listedChange.entry + CatalogLimits.changeDelay {
            box.fields.listedChange = change
        }
    }

    /// The size of the file, or the total size of all files below the folder.
    public var bytes: UInt64 {
        switch self.content {
        case .folder(let sums): sums.bytes
        case .file(let file): file.head.size
        }
    }

    /// What the item and its descendants count in the `ItemQuota`.
    public var weight: UInt64 {
        switch self.content {
        case .folder(let sums):
            sums.weight &+ ItemWeight.of(metadataBytes: self.properties.count)
        case .file(let file): file.head.attributes.weight()
        }
    }

    public var file: StoredFile? {
        if case .file(let file) = self.content { file } else { nil }
    }

    public var sums: FolderSums? {
        if case .folder(let sums) = self.content { sums } else { nil }
    }

    /// The modification time reported by the client, or else the time when the item was stored.
    public var modified: Timestamp {
        guard let file = self.file else { return self.updated }
        guard let nanoseconds = file.details.modifiedNanoseconds else { return file.head.modified }
        return Timestamp(milliseconds: nanoseconds / 1_000_000)
    }

    /// Who saved the file's content, or who last changed the folder.
    public var author: UserName { self.file?.details.author ?? self.updatedBy }

    public var isFolder: Bool { if case .folder = self.content { true } else { false } }
    public var isPresent: Bool { if case .present = self.state { true } else { false } }

    /// When the item got its current folder, name and state.
    var placed: Timestamp {
        if case .deleted(let time, _) = self.state { time } else { self.moved ?? self.created }
    }

    /// The number of folder levels that the item occupies: 0 for a file, 1 for a folder without
    /// subfolders.
    var height: Int { self.sums.map { $0.height + 1 } ?? 0 }
}

/// What an item's row stores. `Item` explains each field.
@Wire private struct ItemFields: Equatable {
    let number: ItemNumber
    var folder: ItemNumber
    /// `nil` for the root, whose empty name isn't valid anywhere else.
    var storedName: ItemName?
    var created: Timestamp
    var updated: Timestamp
    var updatedBy: UserName
    var revision: VersionID
    var change: VersionID
    var listedChange: VersionID
    var content: Item.Content
    var state: Item.State = .present
    var shared: DriveMoment?
    var moved: Timestamp?
    let createdChange: VersionID
    var placedChange: VersionID
    var arrivedChange: VersionID?
    @Limit(CatalogLimits.folderPropertyBytes) var properties: [UInt8] = []
    var retentionDays: UInt16?
    var isOwnerOnly: Bool = false
    var isLeaving: Bool = false
    var job: JobMark?

    private var isWellFormed: Bool { self.storedName != nil || self.number == .root }
}

/// The totals of a folder's descendants, excluding deleted ones.
@Wire public struct FolderSums: WireMessage, Equatable {
    public internal(set) var bytes: UInt64 = 0
    public internal(set) var files: UInt64 = 0
    public internal(set) var folders: UInt64 = 0
    /// A histogram of the heights of direct subfolders, starting at height 1. It gives the folder's
    /// new height when a subfolder is removed.
    @Limit(CatalogLimits.itemDepth) var heights: [UInt32] = []
    /// Whether the folder was created only because an S3 key contained its name. S3 has no folders,
    /// so it is deleted along with its last file.
    let isImplicit: Bool
    /// See `ItemQuota`.
    public internal(set) var weight: UInt64 = 0
    /// Which direct children are in the drive's `SpellingIndex`, if it has one.
    var spellings: SpellingIndex.Extent = .complete

    /// The number of folder levels below this one.
    var height: Int { self.heights.count }
    public var isEmpty: Bool { self.files == 0 && self.folders == 0 }

    public init(isImplicit: Bool = false) { self.isImplicit = isImplicit }

    /// Applies a delta without trapping on overflow: a wrong sum must not crash the leader.
    mutating func add(_ difference: FolderDelta) {
        self.bytes = self.bytes.adding(difference.bytes)
        self.files = self.files.adding(difference.files)
        self.folders = self.folders.adding(difference.folders)
        self.weight = self.weight.adding(difference.weight)
        guard difference.heightBefore != difference.height else { return }
        self.count(height: difference.heightBefore, isAdded: false)
        self.count(height: difference.height, isAdded: true)
    }

    private mutating func count(height: Int, isAdded: Bool) {
        guard height > 0 else { return }
        while self.heights.count < height { self.heights.append(0) }
        let count = self.heights[height - 1]
        self.heights[height - 1] = isAdded ? count &+ 1 : count - min(count, 1)
        while self.heights.last == 0 { self.heights.removeLast() }
    }
}

/// The effect of a change on the sums of its ancestors.
struct FolderDelta {
    var bytes: Int64 = 0
    var files: Int64 = 0
    var folders: Int64 = 0
    var weight: Int64 = 0
    /// The previous height of the direct subfolder that changed, or 0 if there was none.
    var heightBefore = 0
    var height = 0

    /// Creates the delta for adding or removing an item.
    init(of item: Item, isAdded: Bool) {
        let sign: Int64 = isAdded ? 1 : -1
        self.bytes = sign * Int64(clamping: item.bytes)
        self.files = sign * Int64(clamping: item.sums?.files ?? 1)
        self.folders = sign * (item.sums.map { Int64(clamping: $0.folders) + 1 } ?? 0)
        self.weight = sign * Int64(clamping: item.weight)
        if isAdded { self.height = item.height } else { self.heightBefore = item.height }
    }

    /// Creates the delta for an item that changes in place.
    init(from before: Item, to item: Item) {
        self.bytes = Int64(clamping: item.bytes) - Int64(clamping: before.bytes)
        self.weight = Int64(clamping: item.weight) - Int64(clamping: before.weight)
    }

    /// Creates an empty delta, which only advances the change numbers.
    init() {}
}

extension UInt64 {
    /// Returns the sum, clamped to the range of `UInt64`.
    func adding(_ difference: Int64) -> UInt64 {
        let (sum, isOver) =
            difference < 0
            ? self.subtractingReportingOverflow(difference.magnitude)
            : self.addingReportingOverflow(difference.magnitude)
        return isOver ? (difference < 0 ? 0 : .max) : sum
    }
}
