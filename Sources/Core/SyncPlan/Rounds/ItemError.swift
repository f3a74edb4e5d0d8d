import Primitives

/// Why one file or folder is not synced. The others are not affected.
@Memberwise public struct ItemError: Error, Equatable, Sendable {
    public let code: String
    public let message: String
    /// Whether it is a normal result of concurrent changes, which is reported only if it persists.
    public var isTransient = false

    public static let changed = ItemError(
        code: "changing", message: "it keeps changing", isTransient: true)
    public static let busy = ItemError(
        code: "busy", message: "it keeps changing; its latest state is sent when that stops")
    public static let blocked = ItemError(
        code: "blocked", message: "a file that isn't synced has its name", isTransient: true)
    public static let inUse = ItemError(
        code: "in-use", message: "a program has it open for writing", isTransient: true)
    public static let corrupted = ItemError(
        code: "corrupted", message: "the download doesn't match its checksum")
    public static let diskFull = ItemError(code: "disk-full", message: "the local disk is full")
    public static let unsyncedContents = ItemError(
        code: "move-held",
        message:
            "more users can read it there, with content that this device lacks or can't replace")
    static let unknownReaders = ItemError(
        code: Self.unsyncedContents.code,
        message: "the server can't tell who can read it there until its upgrade is confirmed")
    static let losesShares = ItemError(
        code: Self.unsyncedContents.code,
        message:
            "it goes from one share to another, so its edited files would lose their own shares")
    public static let permissionDenied = ItemError(
        code: "permission-denied",
        message: "permission denied on this device; check its permissions and those of its folder")
    public static let readOnly = ItemError(
        code: "read-only", message: "you have read-only access, so it stays on this device")
    public static let waiting = ItemError(
        code: "waiting", message: "it is waiting for another change")
    public static let nameCollision = ItemError(
        code: "name-collision",
        message: "another name differs only in case or Unicode spelling; rename one of them")
    public static let invalidName = ItemError(
        code: "invalid-name", message: "its name isn't UTF-8 or has control characters; rename it")
    public static let unsupportedType = ItemError(
        code: "unsupported-type", message: "sockets, pipes and devices aren't synced")
    public static let mountPoint = ItemError(
        code: "mount-point",
        message: "another disk is mounted there; sync it separately, or ignore it")
    public static let setAside = ItemError(
        code: "set-aside",
        message: "it has your edits from when the share was revoked; move them out, and delete it")
    public static let tooLarge = ItemError(
        code: "too-large",
        message: "a proxy refuses requests of this size (HTTP 413); raise its limit")
    public static let tooDeep = ItemError(code: "too-deep", message: "it is nested too deeply")
    public static let excluded = ItemError(
        code: "excluded", message: "selective sync excludes this path; rename or include it")

    public static let complexPatterns = ItemError(
        code: "complex-patterns",
        message: "the patterns in .holdfastignore take too long to match it; simplify them")
    public static let noLongerIgnored = ItemError(
        code: "no-longer-ignored",
        message: "it was ignored until its folder or .holdfastignore changed; "
            + "list it in .holdfastignore again to keep it private")
    public static let newlyIgnored = ItemError(
        code: "newly-ignored",
        message: ".holdfastignore was changed elsewhere, or its folder was moved, so your edits "
            + "stay on this device")
    public static let rulesBeingSaved = Self.unreadRules("is being saved or deleted")
    public static let awaitsTrash = ItemError(
        code: "waiting", message: "it is waiting for space in the local trash")
    public static let localTrashFull = ItemError(
        code: "local-trash-full",
        message: "the server no longer has this content, and the local trash is full")

    /// Says why an ignore file can't be read whole.
    public static func unreadRules(_ cause: String) -> ItemError {
        ItemError(code: "unreadable-rules", message: "\(SyncRules.ignoreFile) \(cause)")
    }

    /// Turns `unreadRules` into the error of the new items below the file, which is in `folder`.
    public func about(_ folder: String) -> ItemError {
        ItemError(code: self.code, message: "new items wait, because \(folder)\(self.message)")
    }

    /// Describes a content that differs although its size and modification time don't.
    public static func hiddenChange(isCorrupt: Bool) -> ItemError {
        let (code, outcome) =
            isCorrupt
            ? ("hidden-change", "the disk may be failing, so check its content, which is kept too")
            : ("hidden-edit", "it counts as an edit, and the server keeps the former content")
        return ItemError(
            code: code,
            message: "its content has changed although its size and time haven't; \(outcome)")
    }

    /// Whether the drive has no space for the file, and so none for a larger one.
    var isOverQuota: Bool { self.code == "quota-exceeded" || self.code == "trash-full" }
}

// MARK: Shares

extension ItemError {
    public static let moving = ItemError(
        code: "moving",
        message: "it stays on the server until the drive that it may have moved to has synced",
        isTransient: true)
    public static let strayShare = Self.stray(
        "was copied or partly deleted, or you have lost access")
    public static let movedShare = Self.stray("syncs only at the top of a folder with --shares on")
    public static let excludedShare = Self.stray("is excluded")
    public static let endedShare = Self.stray(
        "is hidden, or no longer shared with you", "share-ended")
    static let removedShare = ItemError(
        code: "share-removed",
        message: "removed from this device only; holdfast sync set --include NAME gets it back")
    static let revokedShare = ItemError(
        code: "share-revoked",
        message: "it is no longer shared with you; its files are in the local trash")

    private static func stray(_ reason: String, _ code: String = "stray-share") -> ItemError {
        ItemError(
            code: code,
            message: "this shared folder \(reason); deleting it affects only this device")
    }
}
