import Catalog
import DriveAccess
import Gateway
import Primitives
import WebDAV

extension DAVRequest {
    /// Resolves an unencoded path in the user's tree, such as `/folder/file`.
    func locate(inTree path: String) async throws -> DAVPath {
        let words = path.splitBytes(separator: "/").map(String.init)
        let url = DAVPath.treePrefix(of: self.user) + DAVPath.escaped(words)
        return try await self.locate(Array(url.utf8)[...])
    }

    /// Returns the item with a numeric file ID. Throws 404 if its drive isn't in the user's tree.
    func item(ofSyncID number: UInt64) async throws -> DriveItem {
        let mounts = try await self.mounts.list(of: self.subject, deadline: self.deadline).items
        let item = SyncID.item(
            number, own: self.user.drive, others: mounts.lazy.map(\.item.drive))
        guard let item else { throw DAVProblem.notFound }
        return item
    }
}
