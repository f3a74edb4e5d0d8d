import Catalog
import ClusterClient
import IORuntime
import Primitives

/// The share links in all drives.
extension Accounts {
    /// Revokes a link. Returns `false` if there is no such link.
    package func revoke(_ link: RevokeShareLink) async throws -> Bool {
        try await self.submit(link) == .linkDeleted
    }

    /// Records in an administrator's audit log that they are shown other users' links.
    package func noteListing(of count: Int, linksBy creator: UserName?) async throws {
        guard let user, count > 0 else { return }
        try await self.audit(.linksListed, name: creator?.text ?? "all users", in: [user.drive])
    }
}
