import Formats

/// A lock that a WebDAV client holds on a file or folder.
package struct DriveLock: Equatable, Sendable {
    package let id: String
    /// The ID of the locked item.
    package let fileID: String
    package let user: String
    /// When the lock ends unless it is refreshed, as formatted by the edge.
    package let expires: String

    init?(_ value: JSONValue) {
        guard let id = value["id"]?.text, let fileID = value["file_id"]?.text,
            let user = value["locked_by"]?.text, let expires = value["expires_at"]?.text
        else { return nil }
        self.id = id
        self.fileID = fileID
        self.user = user
        self.expires = expires
    }
}
