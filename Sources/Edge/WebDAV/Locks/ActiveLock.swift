import Catalog
import Formats
import Primitives

/// A lock as shown to one client (`activelock`, RFC 4918 §14.1).
struct ActiveLock {
    private let lock: DAVLock
    private let remainingSeconds: Int64
    /// The URL path of the locked item. It is derived from the client's own URL, because the
    /// holder's may name folders that this client must not see.
    private let root: String

    /// Creates the view of a lock from an item that it covers.
    ///
    /// - Parameters:
    ///   - href: The item's percent-encoded URL path.
    ///   - nameCount: The number of trailing segments of `href` that are names in the drive.
    ///   - ancestors: The item's ancestors.
    init(
        _ lock: DAVLock, seenAt href: String, nameCount: Int, ancestors: [ItemNumber], now: Instant
    ) {
        self.lock = lock
        let remaining = max(lock.expires, now) - now
        self.remainingSeconds = (remaining + .milliseconds(999)).components.seconds
        let levels = min(lock.levels(above: ancestors), nameCount)
        self.root = "/" + href.splitBytes(separator: "/").dropLast(levels).joined(separator: "/")
    }

    func write(to xml: inout XMLWriter) {
        xml.element("d:activelock") { xml in
            xml.element("d:locktype") { $0.element("d:write") }
            xml.element("d:lockscope") {
                $0.element(self.lock.isShared ? "d:shared" : "d:exclusive")
            }
            xml.element("d:depth", self.lock.isDeep ? "infinity" : "0")
            if !self.lock.owner.isEmpty { xml.element("d:owner") { $0.raw(self.lock.owner) } }
            xml.element("d:timeout", "Second-\(self.remainingSeconds)")
            xml.element("d:locktoken") { $0.element("d:href", self.lock.token) }
            xml.element("d:lockroot") { $0.element("d:href", self.root) }
        }
    }
}
