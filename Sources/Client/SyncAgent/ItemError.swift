import FileClient
import IORuntime

/// Why one file or folder is not synced. The others are not affected.
struct ItemError: Error, Equatable, Sendable {
    let code: String
    let message: String
    /// Whether it is a normal result of concurrent changes, which is reported only if it persists.
    var isTransient = false

    static let changed = ItemError(
        code: "changing", message: "it keeps changing", isTransient: true)
    static let busy = ItemError(
        code: "busy", message: "it keeps changing; its latest state is sent when that stops")
    static let blocked = ItemError(
        code: "blocked", message: "a file that isn't synced has its name", isTransient: true)
    static let inUse = ItemError(
        code: "in-use", message: "a program has it open for writing", isTransient: true)
    static let corrupted = ItemError(
        code: "corrupted", message: "the download doesn't match its checksum")
    static let diskFull = ItemError(code: "disk-full", message: "the local disk is full")
    static let permissionDenied = ItemError(
        code: "permission-denied",
        message: "permission denied on this device; check its permissions and those of its folder")
    static let readOnly = ItemError(
        code: "read-only", message: "you have read-only access, so it stays on this device")
    static let waiting = ItemError(code: "waiting", message: "it is waiting for another change")
    static let nameCollision = ItemError(
        code: "name-collision",
        message: "another name differs only in case or Unicode spelling; rename one of them")
    static let invalidName = ItemError(
        code: "invalid-name", message: "its name isn't UTF-8 or has control characters; rename it")
    static let unsupportedName = ItemError(
        code: "unsupported-name",
        message: "this disk can't store names with any of \(DiskFeatures.reserved); rename it")
    static let unsupportedType = ItemError(
        code: "unsupported-type", message: "sockets, pipes and devices aren't synced")
    static let mountPoint = ItemError(
        code: "mount-point",
        message: "another disk is mounted there; sync it separately, or ignore it")
    static let setAside = ItemError(
        code: "set-aside",
        message: "it has your edits from when the share was revoked; move them out, and delete it")
    static let tooLarge = ItemError(
        code: "too-large",
        message: "a proxy refuses requests of this size (HTTP 413); raise its limit")
    static let tooDeep = ItemError(code: "too-deep", message: "it is nested too deeply")
    static let excluded = ItemError(
        code: "excluded", message: "selective sync excludes this path; rename or include it")

    static let complexPatterns = ItemError(
        code: "complex-patterns",
        message: "the patterns in .holdfastignore take too long to match it; simplify them")
    static let noLongerIgnored = ItemError(
        code: "no-longer-ignored",
        message: "it was ignored until its folder or .holdfastignore changed on the server; "
            + "list it in .holdfastignore again to keep it private, "
            + "or run holdfast sync confirm --upload PATH")
    static let newlyIgnored = ItemError(
        code: "newly-ignored",
        message: ".holdfastignore was changed elsewhere, so your edits stay on this device; "
            + "remove the pattern, or accept it with holdfast sync confirm FOLDER")
    static let hiddenByMove = ItemError(
        code: Self.newlyIgnored.code,
        message: "its folder was moved elsewhere, and now matches .holdfastignore, so your edits "
            + "stay on this device; remove the pattern, "
            + "or accept it with holdfast sync confirm FOLDER")
    static let awaitsTrash = ItemError(
        code: "waiting", message: "it is waiting for space in the local trash")
    static let localTrashFull = ItemError(
        code: "local-trash-full",
        message: "the server no longer has this content, and the local trash is full; "
            + "run holdfast sync confirm FOLDER to move it there anyway")

    /// Whether the drive has no space for the file, and so none for a larger one.
    var isOverQuota: Bool { self.code == "quota-exceeded" || self.code == "trash-full" }
}

extension ItemError {
    init(_ error: FileError) {
        switch error {
        case .notFound: self = .changed
        case .exists: self = .blocked
        case .full: self = .diskFull
        case .system(_, _, errno: 13): self = .permissionDenied  // EACCES
        case .system: self.init(code: "local-error", message: "\(error)")
        }
    }

    init(_ refusal: EdgeRefusal) {
        guard !refusal.code.isEmpty else {
            let error = ItemError(
                code: "proxy-error", message: "a proxy answered with HTTP \(refusal.status)")
            self = refusal.status == 413 ? .tooLarge : error
            return
        }
        // The change feed explains a failed condition or a missing item.
        let isTransient =
            [404, 409, 412].contains(refusal.status)
            || (refusal.status >= 500 && refusal.status != 507)
        self.init(code: refusal.code, message: refusal.message, isTransient: isTransient)
    }

    init(_ error: FileClientError) {
        if case .refused(let refusal, _) = error {
            self.init(refusal)
        } else if case .file(let error) = error {
            self.init(error)
        } else if case .changedWhileSent = error {
            self = .changed
        } else {
            self.init(code: "transfer-failed", message: "\(error)", isTransient: true)
        }
    }
}

/// Runs file operations for one item.
func onItem<Value>(_ work: () throws(FileError) -> Value) throws(ItemError) -> Value {
    do { return try work() } catch { throw ItemError(error) }
}
