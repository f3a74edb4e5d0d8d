import Primitives
import Wire

/// A file or folder in a drive.
@Wire public struct Item: WireMessage, Equatable {
    public let number: ItemNumber
    /// The parent folder, or the folder that the item was deleted from.
    public internal(set) var folder: ItemNumber
    /// `nil` for the root, whose empty name isn't valid anywhere else.
    private var storedName: ItemName?
    public internal(set) var created: Timestamp
    /// When the item itself last changed.
    public internal(set) var updated: Timestamp
    public internal(set) var updatedBy: UserName
    /// The change number of the last change to the item itself. Change numbers are unique within a
    /// drive.
    public internal(set) var revision: VersionID
    /// The change number of the last change to the item or any descendant.
    public private(set) var change: VersionID
    /// The item's position in its parent's change index. It equals `change`, except that it may lag
    /// for a folder, so that a busy folder is rarely reindexed.
    private(set) var listedChange: VersionID
    public internal(set) var content: Content
    public internal(set) var state: State = .present
    /// When the item was last moved into a location that more users can see. Its earlier history is
    /// hidden from them.
    var shared: DriveMoment?
    /// When the item was last moved, renamed or restored, or `nil` if it never was.
    var moved: Timestamp?
    /// The change numbers at `created` and `placed`. They order history; times can go back.
    let createdChange: VersionID
    var placedChange: VersionID
    /// When a folder last got another parent or was restored, or `nil` if it never did.
    var arrivedChange: VersionID?
    /// A folder's client-defined properties, opaque to the catalog. A file's properties are stored
    /// in its attributes.
    @Limit(CatalogLimits.folderPropertyBytes) public internal(set) var properties: [UInt8] = []
    /// How long the item stays in the trash, or `nil` if it was never deleted.
    var retentionDays: UInt16?
    /// Like `FileDetails.isOwnerOnly`, for a folder.
    public internal(set) var isOwnerOnly: Bool = false
    /// Whether a move to another drive has begun to revoke its links and grants since it last
    /// changed. See `RevokeNestedShareLinks`.
    var isLeaving: Bool = false
    /// The job that created the item, unless somebody else has changed the item itself since.
    public internal(set) var job: JobMark?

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
        self.number = number
        self.folder = folder
        self.storedName = number == .root ? nil : name
        self.created = time
        self.createdChange = change
        self.placedChange = change
        self.updated = time
        self.updatedBy = user
        self.revision = change
        self.change = change
        self.listedChange = change
        self.content = content
    }

    public internal(set) var name: ItemName {
        get { self.storedName ?? .root }
        set { self.storedName = self.number == .root ? nil : newValue }
    }

    /// Records a change to the item itself.
    mutating func recordChange(_ change: VersionID) {
        self.revision = change
        self.change = change
        self.listedChange = change
        self.isLeaving = false
    }

    /// Records a change to a descendant.
    mutating func recordChange(below change: VersionID) {
        self.change = change
        self.isLeaving = false
        if change.entry > self.listedChange.entry + CatalogLimits.changeDelay {
            self.listedChange = change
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

/// A file's content and its client-supplied metadata.
@Wire public struct StoredFile: WireMessage, Equatable {
    public let head: ObjectHead
    public internal(set) var details: FileDetails
    /// The verdict on the content. It is never stored here: only the answers of `ItemQuery`,
    /// `ChildrenQuery` and `FileVersionsQuery` have it.
    public internal(set) var scan: ScanStatus?
}

/// Client-supplied metadata of a file. The catalog stores it without interpreting it.
@Wire public struct FileDetails: WireMessage, Equatable {
    /// The file's modification time on the client, in nanoseconds since 1970.
    public var modifiedNanoseconds: Int64?
    /// `nil` if no writer has declared it, which most protocols can't.
    public var isExecutable: Bool?
    /// Whether only the file's owner on a device may access it. It has no effect on sharing.
    public var isOwnerOnly: Bool?
    /// Whether the file is a symbolic link. Its content is then the link's target.
    public var isSymbolicLink = false
    /// The SHA-256 of the SHA-256s of each 4 MiB block (Dropbox, "Content hash"), as an edge
    /// computed it. It is `nil` if that would have meant reading a large file back.
    @Limit(32...32) public var contentHash: [UInt8]?
    /// The unverified name of whoever sent the file through a file request, or `nil` if a user
    /// stored it. At most `maxSenderBytes`.
    @Limit(Self.maxSenderBytes) public var sender: String?
    /// Who saved the content. No client supplies it: the drive fills it in, unless the content was
    /// moved or restored and already has an author.
    public var author: UserName?
    /// When the file was created on the client, in seconds since 1970, if it has said so.
    public var createdSeconds: Int64?
    /// See `StoredFile.fingerprintStatus`.
    public var fingerprint: DeclaredFingerprint?
    /// The SHA-256 of the SHA-256s of the parts that the file was uploaded in, as edges computed
    /// them.
    @Limit(32...32) public var partListHash: [UInt8]?
    /// Whether the hashes above, and those of the file's parts, are right.
    public var hashState: HashState = .unchecked
    /// How the client has compressed the content, such as `gzip`. The drive stores and serves it as
    /// it is.
    @Limit(Self.maxCompressionBytes) public var compression: String?
    /// See `StoredFile.hashProgress`, for a file without a declared fingerprint.
    public internal(set) var hashProgress: HashProgress?
    /// How a text is decoded, or `nil` if that is left to `DecodedText`.
    public var encoding: ChosenEncoding?
    /// Whether the uploader has asked that virus scanning treat the content as a stranger's.
    public var isUntrusted = false

    public static let maxSenderBytes = 100
    public static let maxCompressionBytes = 32

    /// Takes what describes the bytes from a file that has the same ones.
    public mutating func describeContent(as other: FileDetails) {
        (self.contentHash, self.partListHash) = (other.contentHash, other.partListHash)
        (self.hashState, self.compression) = (other.hashState, other.compression)
        (self.fingerprint, self.hashProgress) = (other.fingerprint, other.hashProgress)
        self.encoding = other.encoding
    }
}
