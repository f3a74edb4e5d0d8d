import Catalog

/// A notification, with the current state of what it refers to.
package struct InboxItem: Sendable {
    package let entry: Inbox.Entry
    /// The state of the share, if the entry refers to one.
    package let shareState: ShareState?

    /// Whether the user has read the entry, or has answered its share on any device.
    package var isRead: Bool { self.entry.isRead || (self.shareState ?? .pending) != .pending }
}
