import Formats
import HTTPSyntax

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

extension DriveClient {
    /// Returns the locks that cover an item, and those on its descendants.
    package func locks(of file: DriveFile) async throws(FileClientError) -> [DriveLock] {
        let response = try await self.send(.get, ["files", file.id, "locks"], about: file.path)
        return try Self.list("locks", in: response, about: file.path, DriveLock.init)
    }

    /// Releases a lock, unless it has already ended.
    ///
    /// - Parameter path: The locked item's path, for error messages.
    package func release(_ lock: DriveLock, at path: String) async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.send(.delete, ["files", lock.fileID, "locks", lock.id], about: path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-lock" {
            return
        }
    }
}
