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

/// A role that a user or a team has on a file or folder.
package struct FileGrant: Equatable, Sendable {
    /// The name of the user or team.
    package let user: String
    package let role: String
    package let grantedBy: String
    /// The time of the grant, as formatted by the edge.
    package let granted: String
    /// When the grant expires, as formatted by the edge, or `nil` if it never does.
    package let expires: String?
    /// The shared file or folder. The role applies to everything in it.
    package let shared: DriveFile

    init?(_ value: JSONValue) {
        guard let user = value["username"]?.text, let role = value["role"]?.text,
            let shared = value["through"].flatMap(DriveFile.init)
        else { return nil }
        self.user = user
        self.role = role
        self.grantedBy = value["granted_by"]?.text ?? ""
        self.granted = value["granted_at"]?.text ?? ""
        self.expires = value["expires_at"]?.text
        self.shared = shared
    }
}

/// A file or folder that another user has shared.
package struct ReceivedShare: Equatable, Sendable {
    package let file: DriveFile
    package let role: String
    package let sharedBy: String
    /// The team that it is shared with, or `nil` if it is shared with the user directly.
    package let team: String?
    /// The time it was shared, as formatted by the edge.
    package let shared: String
    /// `pending`, `accepted` or `declined`.
    package let state: String

    init?(_ value: JSONValue) {
        guard let document = value["file"], let file = DriveFile(document),
            let role = document["role"]?.text
        else { return nil }
        self.file = file
        self.role = role
        self.sharedBy = value["shared_by"]?.text ?? ""
        self.team = value["team"]?.text
        self.shared = value["shared_at"]?.text ?? ""
        self.state = value["state"]?.text ?? ""
    }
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
        let subject = "list of drives"
        let response = try await self.send(.get, ["drives"], about: subject)
        let drives = try Self.list("drives", in: response, about: subject) { value in
            value["name"]?.text.map { name in
                SharedItem(
                    path: name, name: name, role: value["role"]?.text ?? "", sharedBy: nil,
                    shared: "")
            }
        }
        let shares = try await self.sharedWithMe()
        let others = drives.dropFirst().map { drive in
            guard let share = shares.first(where: { $0.file.path == drive.path }) else {
                return drive
            }
            return SharedItem(
                path: drive.path, name: drive.name, role: drive.role, sharedBy: share.sharedBy,
                shared: share.shared)
        }
        let items = shares.filter { share in
            share.state != "declined" && !drives.contains { $0.path == share.file.path }
        }
        return others
            + items.map {
                SharedItem(
                    path: $0.file.path, name: $0.file.name + ($0.file.isFolder ? "/" : ""),
                    role: $0.role, sharedBy: $0.sharedBy, shared: $0.shared)
            }
    }

    /// Returns the grants on a file or folder, including those inherited from its ancestors.
    package func grants(on file: DriveFile) async throws(FileClientError) -> [FileGrant] {
        let response = try await self.send(.get, ["files", file.id, "grants"], about: file.path)
        return try Self.list("grants", in: response, about: file.path, FileGrant.init)
    }

    /// Grants a role to a user or team, replacing any that they had.
    ///
    /// - Parameter expires: When the grant expires: `.some(nil)` for never, or `nil` to keep that.
    package func share(
        _ file: DriveFile, with user: String, as role: ShareRole, expires: Timestamp?? = nil
    ) async throws(FileClientError) {
        var members: [JSONValue.Member] = [
            .init("username", .text(user)), .init("role", .text(role.rawValue)),
        ]
        if let expires {
            members.append(.init("expires_at", expires.map { .text(ISOTime.text($0)) } ?? .null))
        }
        _ = try await self.send(
            .post, ["files", file.id, "grants"], .object(members), about: file.path)
    }

    /// Accepts or declines a share. Only accepted ones appear in the user's sync clients.
    package func answerShare(of id: String, isAccepted: Bool) async throws(FileClientError) {
        _ = try await self.send(
            .patch, ["shares", "with-me", id], ["state": isAccepted ? "accepted" : "declined"],
            about: id)
    }

    /// Revokes a user's role on a file or folder, and returns the grants that they still inherit.
    package func unshare(
        _ file: DriveFile, from user: String
    ) async throws(FileClientError) -> [FileGrant] {
        _ = try await self.send(
            .delete, ["files", file.id, "grants", user], about: file.path)
        do throws(FileClientError) {
            return try await self.grants(on: file).filter { $0.user == user }
        } catch .refused(let refusal, _)
            where [Status.forbidden, .notFound].contains(where: { $0.rawValue == refusal.status })
        {
            // Users who gave up their own role can no longer list the grants.
            return []
        }
    }

    /// Returns the items that others share with the user.
    package func sharedWithMe() async throws(FileClientError) -> [ReceivedShare] {
        let subject = "items shared with you"
        let response = try await self.send(.get, ["shares", "with-me"], about: subject)
        return try Self.list("shares", in: response, about: subject, ReceivedShare.init)
    }

    /// Returns the grants on items that the user shares.
    package func sharedByMe() async throws(FileClientError) -> [FileGrant] {
        let subject = "items shared by you"
        let response = try await self.send(.get, ["shares", "by-me"], about: subject)
        return try Self.list("grants", in: response, about: subject, FileGrant.init)
    }
}

/// Locks, by which users of a shared item keep out of each other's way.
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
