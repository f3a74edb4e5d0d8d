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
    private let isForDesktop: Bool
    /// Whether the lock keeps the user's apps from changing the file.
    let isBlocking: Bool

    /// The property that says whether a file is locked.
    static let flag = XMLName.nextcloud("lock")
    /// The value of `X-User-Lock-Type` and `lock-owner-type` for an automatic lock.
    static let automaticType = "2"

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
        return AppLock(
            lock: lock, holderName: name, isForDesktop: ClientQuirks(request.head).isDesktopSync,
            isBlocking: blocking != nil)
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
            return isOwnAutomatic && self.isForDesktop ? Self.automaticType : "0"
        case .editor: return ""
        case .time: return "\(start)"
        case .timeout: return "\(self.lock.expires.milliseconds / 1_000 - start)"
        case .token: return self.lock.token.description
        }
    }

    /// Returns the file's `oc:permissions`, given those without the lock.
    ///
    /// A desktop client records a lock only if the file's ETag or permissions have changed too. So
    /// a locked file gets flags that mean something only on a folder, and that vary with the lock.
    /// Without `W` the client makes its copy read-only, and without `D` it restores a deleted copy
    /// instead of deleting the file once it is unlocked.
    func permissions(_ flags: String, isMount: Bool) -> String {
        guard self.isForDesktop else { return flags }
        let denied: [Character] = isMount ? ["W"] : ["W", "D", "N", "V"]
        let kept: String = self.isBlocking ? flags.filter { !denied.contains($0) } : flags
        let marks = ["C", "K", "CK"]
        return kept + marks[Int(self.lock.expires.milliseconds.magnitude % UInt64(marks.count))]
    }
}
