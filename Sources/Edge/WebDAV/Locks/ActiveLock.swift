import Catalog
import Primitives

/// A lock as one client sees it (`activelock`, RFC 4918 §14.1).
struct ActiveLock {
    private let lock: DAVLock
    private let remainingSeconds: Int64
    /// The URL of the locked item. It is a part of the client's own URL: that of the holder may name folders which
    /// this client must not know.
    private let root: String

    /// - Parameters:
    ///   - href: of an item for which the lock holds, percent-encoded.
    ///   - nameCount: how many names at the end of `href` are a path in the drive.
    ///   - ancestors: of that item.
    init(_ lock: DAVLock, seenAt href: String, nameCount: Int, ancestors: [ItemNumber], now: Instant)
    {
        self.lock = lock
        let remaining = max(lock.ends, now) - now
        self.remainingSeconds = (remaining + .milliseconds(999)).components.seconds
        let levels = min(lock.levels(above: ancestors), nameCount)
        self.root = "/" + href.splitBytes(separator: "/").dropLast(levels).joined(separator: "/")
    }

    var xml: String {
        "<d:activelock><d:locktype><d:write/></d:locktype><d:lockscope>"
            + (self.lock.isShared ? "<d:shared/>" : "<d:exclusive/>")
            + "</d:lockscope><d:depth>\(self.lock.isDeep ? "infinity" : "0")</d:depth>"
            + (self.lock.owner.isEmpty ? "" : "<d:owner>\(self.lock.owner)</d:owner>")
            + "<d:timeout>Second-\(self.remainingSeconds)</d:timeout>"
            + "<d:locktoken><d:href>\(self.lock.token)</d:href></d:locktoken>"
            + "<d:lockroot><d:href>\(self.root)</d:href></d:lockroot></d:activelock>"
    }
}
