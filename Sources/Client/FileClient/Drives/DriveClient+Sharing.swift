import Formats
import HTTPSyntax

/// What a user may do with a file or folder that is shared with them.
package enum ShareRole: String, CaseIterable, Sendable {
    /// Reads.
    case viewer
    /// Adds files, and sees nothing.
    case uploader
    /// Reads, writes, deletes and restores.
    case editor
    /// Shares and deletes permanently, too.
    case manager
}

/// A role that a user or a team has on a file or folder.
package struct FileGrant: Equatable, Sendable {
    /// Or the team.
    package let user: String
    package let role: String
    package let grantedBy: String
    /// As the edge wrote it.
    package let granted: String
    /// The file or folder that was shared. The role is valid for everything in it.
    package let shared: DriveFile

    init?(_ value: JSONValue) {
        guard let user = value["username"]?.text, let role = value["role"]?.text,
            let shared = value["through"].flatMap(DriveFile.init)
        else { return nil }
        self.user = user
        self.role = role
        self.grantedBy = value["granted_by"]?.text ?? ""
        self.granted = value["granted_at"]?.text ?? ""
        self.shared = shared
    }
}

/// A file or folder of another user.
package struct ReceivedShare: Equatable, Sendable {
    package let file: DriveFile
    package let role: String
    package let sharedBy: String
    /// The team with which it is shared; nil if it is shared with the user alone.
    package let team: String?
    /// As the edge wrote it.
    package let shared: String
    /// Whether the user has hidden it from the list.
    package let isHidden: Bool

    init?(_ value: JSONValue) {
        guard let document = value["file"], let file = DriveFile(document),
            let role = document["role"]?.text
        else { return nil }
        self.file = file
        self.role = role
        self.sharedBy = value["shared_by"]?.text ?? ""
        self.team = value["team"]?.text
        self.shared = value["shared_at"]?.text ?? ""
        self.isHidden = value["hidden"] == .bool(true)
    }
}

/// A drive or a file or folder of others that the user may use.
package struct SharedPlace: Equatable, Sendable {
    /// As commands take it: the name of a drive, or an id.
    package let path: String
    package let name: String
    package let role: String
    /// Nil for the drives of a team.
    package let sharedBy: String?
    /// As the edge wrote it; empty for the drives of a team.
    package let shared: String
}

extension DriveClient {
    /// The drives of others that the user may see, and then what else is shared and not hidden.
    package func sharedPlaces() async throws(FileClientError) -> [SharedPlace] {
        let subject = "the list of drives"
        let answer = try await self.ask(.get, ["drives"], about: subject)
        let drives = try Self.list("drives", in: answer, about: subject) { value in
            value["name"]?.text.map { name in
                SharedPlace(
                    path: name, name: name, role: value["role"]?.text ?? "", sharedBy: nil,
                    shared: "")
            }
        }
        let shares = try await self.sharedWithMe()
        let others = drives.dropFirst().map { drive in
            guard let share = shares.first(where: { $0.file.path == drive.path }) else {
                return drive
            }
            return SharedPlace(
                path: drive.path, name: drive.name, role: drive.role, sharedBy: share.sharedBy,
                shared: share.shared)
        }
        let items = shares.filter { share in
            !share.isHidden && !drives.contains { $0.path == share.file.path }
        }
        return others
            + items.map {
                SharedPlace(
                    path: $0.file.path, name: $0.file.name + ($0.file.isFolder ? "/" : ""),
                    role: $0.role, sharedBy: $0.sharedBy, shared: $0.shared)
            }
    }

    /// Who has a role on a file or folder, or on a folder above it.
    package func grants(on file: DriveFile) async throws(FileClientError) -> [FileGrant] {
        let answer = try await self.ask(.get, ["files", file.id, "grants"], about: file.path)
        return try Self.list("grants", in: answer, about: file.path, FileGrant.init)
    }

    /// Gives a user or a team a role, in place of the one that they had.
    package func share(
        _ file: DriveFile, with user: String, as role: ShareRole
    ) async throws(FileClientError) {
        _ = try await self.ask(
            .post, ["files", file.id, "grants"],
            ["username": .text(user), "role": .text(role.rawValue)], about: file.path)
    }

    /// Takes the role away that a user has on this file or folder. Returns those that they still
    /// have through folders above it.
    package func unshare(
        _ file: DriveFile, from user: String
    ) async throws(FileClientError) -> [FileGrant] {
        _ = try await self.ask(
            .delete, ["files", file.id, "grants", user], about: file.path)
        do throws(FileClientError) {
            return try await self.grants(on: file).filter { $0.user == user }
        } catch .refused(let refusal, _)
            where [Status.forbidden, .notFound].contains(where: { $0.rawValue == refusal.status })
        {
            // Users who give up their own role may not ask this.
            return []
        }
    }

    /// What others share with the user.
    package func sharedWithMe() async throws(FileClientError) -> [ReceivedShare] {
        let subject = "what is shared with you"
        let answer = try await self.ask(.get, ["shares", "with-me"], about: subject)
        return try Self.list("shares", in: answer, about: subject, ReceivedShare.init)
    }

    /// What the user shares with others.
    package func sharedByMe() async throws(FileClientError) -> [FileGrant] {
        let subject = "what you share"
        let answer = try await self.ask(.get, ["shares", "by-me"], about: subject)
        return try Self.list("grants", in: answer, about: subject, FileGrant.init)
    }
}
