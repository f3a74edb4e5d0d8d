import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// A user's role on a shared file or folder.
package enum ShareRole: String, CaseIterable, Sendable {
    /// Can read.
    case viewer
    /// Can add files, but not list or read them.
    case uploader
    /// Can read, write, delete and restore.
    case editor
    /// Can also share and delete permanently.
    case manager
}

/// A drive, file or folder that the user can access but doesn't own.
package struct SharedItem: Equatable, Sendable {
    /// The path to use in commands: a drive name or an item ID.
    package let path: String
    package let name: String
    package let role: String
    /// The user who shared it, or `nil` for a team drive.
    package let sharedBy: String?
    /// The time it was shared, as formatted by the edge, or empty for a team drive.
    package let shared: String
}

extension DriveClient {
    /// Returns the other drives that the user can access, followed by the shared items that aren't
    /// declined.
    package func sharedItems() async throws(FileClientError) -> [SharedItem] {
        let drives = try await self.all()
        let shares = try await self.sharedWithMe()
        let others = drives.dropFirst().map { drive in
            let share = shares.first { $0.file.path == drive.name }
            return SharedItem(
                path: drive.name, name: drive.name, role: drive.role, sharedBy: share?.sharedBy,
                shared: share?.sharedAt ?? "")
        }
        let items = shares.filter { share in
            share.state != "declined" && !drives.contains { $0.name == share.file.path }
        }
        return others
            + items.map { share -> SharedItem in
                // A whole drive that isn't accepted yet has no ID in its path.
                let file = share.file
                let hasSlash = file.isFolder && file.path.utf8.contains(UInt8(ascii: ":"))
                return SharedItem(
                    path: file.path, name: hasSlash ? file.name + "/" : file.name,
                    role: file[.role] ?? "", sharedBy: share.sharedBy, shared: share.sharedAt)
            }
    }

    /// Returns the grants on a file or folder, including those inherited from its ancestors.
    package func grants(on file: FileDocument) async throws(FileClientError) -> [GrantDocument] {
        try await self.pagedList(["files", file.id, "grants"], hasLimit: false, about: file.path)
    }

    /// Returns who has access to a file or folder, as far as the user may see.
    package func accessList(
        of file: FileDocument
    ) async throws(FileClientError) -> AccessListDocument {
        try await self.get(["files", file.id, "access"], about: file.path)
    }

    /// Asks whether somebody may do something to an item or a bucket that the user manages.
    package func explainAccess(
        _ question: [(String, String)], about path: String
    ) async throws(FileClientError) -> AccessExplanationDocument {
        try await self.get(["access"], question, about: path)
    }

    /// Grants a role to a user or team, replacing any that they had.
    ///
    /// - Parameter expires: When the grant expires: `.some(nil)` for never, or `nil` to keep that.
    package func share(
        _ file: FileDocument, with user: String, as role: ShareRole, expires: Timestamp?? = nil
    ) async throws(FileClientError) {
        let grant = Requests.Grant(
            username: user, role: role.rawValue,
            expiresAt: expires.map { $0.map { ISOTime.text($0) } })
        _ = try await self.send(
            .post, ["files", file.id, "grants"], grant, about: file.path)
    }

    /// Accepts or declines a share. Only accepted ones appear in the user's sync clients.
    package func answerShare(of id: String, isAccepted: Bool) async throws(FileClientError) {
        _ = try await self.send(
            .patch, ["shares", "with-me", id],
            Requests.ShareAnswer(state: isAccepted ? "accepted" : "declined"),
            about: id)
    }

    /// Revokes a user's role on a file or folder, and returns the grants that they still inherit.
    package func unshare(
        _ file: FileDocument, from user: String
    ) async throws(FileClientError) -> [GrantDocument] {
        _ = try await self.send(
            .delete, ["files", file.id, "grants", user], about: file.path)
        do throws(FileClientError) {
            return try await self.grants(on: file).filter { $0.username == user }
        } catch .refused(let refusal, _)
            where [Status.forbidden, .notFound].contains(where: { $0.rawValue == refusal.status })
        {
            // Users who gave up their own role can no longer list the grants.
            return []
        }
    }

    /// Returns the items that others share with the user.
    package func sharedWithMe() async throws(FileClientError) -> [ShareDocument] {
        try await self.pagedList(["shares", "with-me"], about: "items shared with you")
    }

    /// Returns the grants on items that the user shares.
    package func sharedByMe() async throws(FileClientError) -> [GrantDocument] {
        try await self.pagedList(["shares", "by-me"], about: "items shared by you")
    }
}

/// Locks, by which users of a shared item keep out of each other's way.
extension DriveClient {
    /// Returns the locks that cover an item, and those on its descendants.
    package func locks(of file: FileDocument) async throws(FileClientError) -> [LockDocument] {
        try await self.list(["files", file.id, "locks"], about: file.path)
    }

    /// Releases a lock, unless it has already ended.
    ///
    /// - Parameter path: The locked item's path, for error messages.
    package func release(_ lock: LockDocument, at path: String) async throws(FileClientError) {
        do throws(FileClientError) {
            _ = try await self.send(.delete, ["files", lock.fileID, "locks", lock.id], about: path)
        } catch .refused(let refusal, _) where refusal.code == "no-such-lock" {
            return
        }
    }
}
