import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// A file's lock as Nextcloud's apps see it, in the properties of `files_lock`.
struct AppLock {
    private let lock: Lock
    private let holderName: String
    private let token: String
    private let quirks: ClientQuirks
    /// Whether the lock keeps the user's apps from changing the file.
    let isBlocking: Bool

    /// The property that says whether a file is locked.
    static let flag = XMLName.nextcloud("lock")
    /// The value of `X-User-Lock-Type` and `lock-owner-type` for an automatic lock.
    static let automaticType = "2"
    /// The sync engine records a lock only if the file's ETag or permissions differ from its
    /// journal. It stores `C`, which means nothing on a file, and so notices the release. It parses
    /// U+0100 as a flag that it can't store, and so notices every new holder and expiry.
    private static let marks = "C\u{100}"

    /// The properties of a locked file.
    enum Property: String, CaseIterable {
        case lock
        case owner = "lock-owner"
        case ownerName = "lock-owner-displayname"
        case ownerType = "lock-owner-type"
        case editor = "lock-owner-editor"
        case time = "lock-time"
        case timeout = "lock-timeout"
        case token = "lock-token"

        var name: XMLName { .nextcloud(self.rawValue) }
    }

    /// Returns the lock to show, or `nil` unless the item is a file and one of `locks` is on it.
    ///
    /// A folder's lock isn't shown: it changes no ETag below it, so an app would miss its end.
    static func of(_ item: Item, among locks: [Lock], for request: DAVRequest) async -> AppLock? {
        let own = locks.filter { $0.item == item.number }
        let blocking = own.first { !request.subject.isExempt(from: $0) }
        guard !item.isFolder, let lock = blocking ?? own.first else { return nil }
        let name = await request.directory.displayName(of: lock.holder)
        let quirks = ClientQuirks(request.head)
        // See `RequestHead.ifText`. Only after a listing does the client fetch that version.
        let usesETag = quirks.isSyncEngine && request.head.method == Method("PROPFIND")
        return AppLock(
            lock: lock, holderName: name, token: usesETag ? item.davETag : lock.token.description,
            quirks: quirks, isBlocking: blocking != nil)
    }

    func value(of property: Property) -> String {
        let start = self.lock.refreshed.milliseconds / 1_000
        switch property {
        case .lock: return "1"
        case .owner: return self.lock.holder.text
        case .ownerName: return self.holderName
        case .ownerType:
            // The holder's desktop needs the type to unlock a closed document. Another user's
            // would offer to unlock it, and omit the holder's name from its errors.
            let isOwnAutomatic = self.lock.options.kind == .automatic && !self.isBlocking
            return isOwnAutomatic && self.quirks.isDesktopSync ? Self.automaticType : "0"
        case .editor: return ""
        case .time: return "\(start)"
        case .timeout: return "\(self.lock.expires.milliseconds / 1_000 - start)"
        case .token: return self.token
        }
    }

    /// Returns the file's `oc:permissions`, given those without the lock.
    ///
    /// Without `W` the client makes its copy read-only, and without `D` it restores a deleted copy
    /// instead of deleting the file once it is unlocked.
    func permissions(_ flags: String, isMount: Bool) -> String {
        guard self.quirks.isDesktopSync else { return flags }
        let denied: [Character] = isMount ? ["W"] : ["W", "D", "N", "V"]
        let kept: String = self.isBlocking ? flags.filter { !denied.contains($0) } : flags
        return self.quirks.isSyncEngine ? kept + Self.marks : kept
    }
}
