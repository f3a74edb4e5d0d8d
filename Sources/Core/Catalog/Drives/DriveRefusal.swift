import Wire

/// The reason why a drive rejected a user's request. Raw values are stored and never change.
public enum DriveRefusal: UInt8, Error, CaseIterable, WireMessage {
    /// The drive doesn't exist, or the user may not know that it does.
    case noSuchDrive = 1
    /// The item doesn't exist, or the user may not know that it does.
    case noSuchItem = 2
    /// The item is a file where a folder is needed, or the reverse.
    case wrongKind = 3
    case nameTaken = 4
    /// The request's precondition failed.
    case changed = 5
    /// An item would have more than `CatalogLimits.itemDepth` ancestors.
    case tooDeep = 6
    case insideItself = 7
    case quotaExceeded = 8
    case isRoot = 9
    case notDeleted = 10
    case noSuchUpload = 11
    /// The user can see the item, but their role doesn't allow the operation.
    case forbidden = 12
    /// The recipient of a grant owns the drive.
    case isOwner = 13
    /// A command was too large. Before the cluster has the version for them, this also stands for
    /// the limits from `tooManyGrants` on.
    case limitReached = 14
    /// Trash and old versions fill their allowance, and too little of them can be evicted yet.
    case trashFull = 15
    /// An upload's destination folder was deleted. The upload can be completed with another path.
    case folderGone = 16
    /// The client has cancelled the request with `FenceWriter`.
    case fenced = 17
    // A move would do this to an item's `Readers`, and a condition forbids it.
    case readersAdded = 18
    case readersLost = 19
    case readersAddedAndLost = 20
    /// An item has a grant or a link, and a condition requires that it has none.
    case shared = 21
    /// The time of a rewind is in the future, or before `HistoryPage.earliest`.
    case outsideHistory = 136
    /// A rewind exceeds `RewindPlan.maxItems`.
    case tooManyChanges = 137
    case rewindInProgress = 138
    /// A name on the path exists in another case or normalization. See `Spelling`.
    case spelledDifferently = 158
    /// A lock whose token the subject doesn't present forbids the change.
    case locked = 200
    case noSuchLock = 201
    /// An upload's parts don't have the size or a hash that it declared.
    case contentMismatch = 226
    /// A file's media type exceeds `CatalogLimits.mediaTypeBytes`.
    case mediaTypeTooLong = 227
    /// The drive, bucket or link has as many items as the `ItemQuota` allows.
    case tooManyFiles = 238
    /// The drive or link has used up the changes that the `ItemQuota` allows for now.
    case changeQuotaExceeded = 239
    case tooManyGrants = 245
    case tooManyLinks = 246
    case tooManyUploads = 247
    case tooManyLocks = 248
    /// The item has as many shared locks as it can.
    case tooManyHolders = 249
    case tooManyJobs = 250
}

extension DriveRefusal: CustomStringConvertible {
    /// The message for users, without a final period. A missing drive and a missing item read the
    /// same, so that the message doesn't reveal which drives exist.
    public var description: String {
        switch self {
        case .noSuchDrive, .noSuchItem:
            "This file or folder doesn't exist, or you don't have access to it"
        case .wrongKind: "Found a file where a folder is needed, or a folder where a file is needed"
        case .nameTaken: "A file or folder with this name already exists. Choose a different name"
        case .spelledDifferently:
            "The drive has this name, or that of a folder above it, in another case or Unicode "
                + "normalization, and can't store both. Rename one of them"
        case .changed: "This item has changed since you loaded it. Reload it and try again"
        case .tooDeep: "Folders can't be nested more than \(CatalogLimits.itemDepth) levels deep"
        case .insideItself: "You can't move or copy a folder into itself"
        case .quotaExceeded:
            "This drive is out of space. Delete some files, or ask an administrator for more space"
        case .tooManyFiles:
            "A quota allows one file or folder for every \(ItemWeight.bytesPerItem >> 10) KiB, "
                + "and a link can add a tenth of them. Delete some, or ask an administrator for "
                + "more space"
        case .changeQuotaExceeded:
            "This drive has had more changes than its quota allows: \(ItemQuota.changesPerItem) "
                + "for every \(ItemWeight.bytesPerItem >> 10) KiB in 90 days. Try again tomorrow, "
                + "or ask an administrator for more space"
        case .isRoot: "You can't move or delete the drive itself"
        case .notDeleted: "Only items in the trash can be permanently deleted"
        case .noSuchUpload: "This upload has expired or was canceled. Upload the file again"
        case .forbidden: "You don't have permission to do this. Ask the owner for access"
        case .isOwner: "This user already owns the drive"
        case .limitReached:
            "This would exceed a limit on shares, links, locks, unfinished uploads, or the size of "
                + "one change. Remove some, or change fewer items at once"
        case .tooManyGrants: Self.perItem(CatalogLimits.grantsPerItem, "shares")
        case .tooManyLinks: Self.perItem(CatalogLimits.linksPerItem, "links")
        case .tooManyUploads: Self.perUser("unfinished uploads") + ". Finish or cancel some"
        case .tooManyLocks: Self.perUser("locks") + ". Close or unlock some files"
        case .tooManyHolders:
            "An item can have at most \(CatalogLimits.locksPerItem) shared locks. Try again later"
        case .tooManyJobs:
            "You can have \(CatalogLimits.jobsPerUser) copies, moves and rewinds running at once. "
                + "Wait for one to finish, or cancel one"
        case .trashFull:
            "There's no space left for deleted files and old versions. Empty the trash or delete "
                + "old versions"
        case .folderGone: "The destination folder was deleted. Choose a different folder"
        case .fenced: "This request's fencing token is outdated. Request a new one"
        case .readersAdded: "The move would give somebody access"
        case .readersLost: "The move would end somebody's access"
        case .readersAddedAndLost: "The move would give somebody access, and end somebody's access"
        case .shared: "This item has a share or a link"
        case .outsideHistory:
            "Choose a time whose versions are still kept, in the last 90 days, after the folder "
                + "was created and you got access"
        case .tooManyChanges:
            "A rewind can change at most \(RewindPlan.maxItems) items. Rewind subfolders one by one"
        case .rewindInProgress: "You have another rewind in progress. Wait for it to finish"
        case .locked:
            "This item, its folder or something in it is locked. Try again later, or ask a "
                + "manager to unlock it"
        case .contentMismatch:
            "The file changed while it was being uploaded, or doesn't have the declared size or "
                + "hash. Upload it again"
        case .mediaTypeTooLong:
            "A file's media type can have at most \(CatalogLimits.mediaTypeBytes) bytes"
        case .noSuchLock: "This lock has expired, or doesn't apply to this item"
        }
    }

    private static func perItem(_ limit: Int, _ things: String) -> String {
        "An item can have at most \(limit) \(things), and only its owner can create more than half "
            + "of those that are left. Remove some first"
    }

    private static func perUser(_ things: String) -> String {
        "A drive's owner can have \(CatalogLimits.claimsPerOwner) \(things) in it, and another "
            + "user up to \(CatalogLimits.claimsPerUser), or fewer while many have some"
    }
}
