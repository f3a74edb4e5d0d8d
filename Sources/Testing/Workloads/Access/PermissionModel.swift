import APITesting
import Catalog
import IORuntime
import Primitives

/// Who may do what in one drive, as `ops/design/share.md` states it.
///
/// The classes are `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
struct PermissionModel {
    final class Item: @unchecked Sendable {
        let id: String
        /// No other text in a response contains it.
        let name: String
        /// `nil` for the drive's root.
        let parent: Register<Item>?
        /// `nil` for a folder.
        let content: Register<String>?
        let isDeleted = Register(false)
        /// The roles of users and teams.
        let grants: [String: Register<DriveRole?>]

        init(id: String, name: String, in parent: Item?, content: String?, recipients: [String]) {
            self.id = id
            self.name = name
            self.parent = parent.map { Register($0) }
            self.content = content.map { Register($0) }
            self.grants = Dictionary(uniqueKeysWithValues: recipients.map { ($0, Register(nil)) })
        }
    }

    final class User: Sendable {
        let name: String
        let isDisabled = Register(false)
        let teams: [(name: String, role: Register<DriveRole?>)]

        init(_ name: String, teams: [String]) {
            self.name = name
            self.teams = teams.map { ($0, Register(nil)) }
        }
    }

    struct Session: Sendable {
        let user: User
        let client: APIClient
        let isRevoked = Register(false)
    }

    /// The user or team that owns the drive.
    let owner: String
    /// The oldest state of items, grants and links that a response may reflect.
    let since: Instant
    /// The oldest state of users, their sessions and their teams, which edges cache.
    let accountsSince: Instant

    func isEnabled(_ user: User) -> Certainty {
        user.isDisabled.equals(false, since: self.accountsSince)
    }

    func isValid(_ session: Session) -> Certainty {
        self.isEnabled(session.user) & session.isRevoked.equals(false, since: self.accountsSince)
    }

    /// Whether neither the item nor a folder above it is in the trash.
    func isPresent(_ item: Item) -> Certainty {
        item.isDeleted.equals(false, since: self.since)
            & (item.parent?.holds(since: self.since, self.isPresent) ?? .always)
    }

    /// Whether an item is in a folder or one of its subfolders.
    func isBelow(_ item: Item, _ folder: Item) -> Certainty {
        item.parent?.holds(since: self.since) { $0 === folder ? .always : self.isBelow($0, folder) }
            ?? .never
    }

    /// Whether a user has at least `role` on an item that is present.
    func allows(_ user: User, _ role: DriveRole, on item: Item) -> Certainty {
        self.isPresent(item) & self.has(user, role, on: item)
    }

    /// Whether a user has at least `role`: as the owner, or by a grant on the item or above it.
    ///
    /// - Parameter time: Counts only grants that may have been made by then.
    func has(
        _ user: User, _ role: DriveRole, on item: Item, grantedBy time: Instant? = nil
    ) -> Certainty {
        func suffices(_ held: DriveRole?) -> Certainty {
            Certainty(held.map { $0 >= role } ?? false)
        }
        func isGranted(to recipient: String) -> Certainty {
            guard let grant = item.grants[recipient] else { return .never }
            let isOldEnough = grant.writes.contains {
                !$0.isRefused && suffices($0.value) == .always && $0.began <= time ?? $0.began
            }
            return Certainty(isOldEnough) & grant.holds(since: self.since, suffices)
        }
        var result = Certainty(user.name == self.owner) | isGranted(to: user.name)
        for team in user.teams {
            result =
                result
                | team.role.holds(since: self.accountsSince) { held in
                    team.name == self.owner
                        ? suffices(held) : Certainty(held != nil) & isGranted(to: team.name)
                }
        }
        let inherited = item.parent?.holds(since: self.since) {
            self.has(user, role, on: $0, grantedBy: time)
        }
        return result | (inherited ?? .never)
    }

    /// Whether an item is itself shared with a user or their team, in any role. Even an uploader
    /// knows its name, and can open it as an empty WebDAV folder.
    func isShared(_ item: Item, with user: User) -> Certainty {
        func isGranted(to recipient: String) -> Certainty {
            item.grants[recipient]?.holds(since: self.since) { Certainty($0 != nil) } ?? .never
        }
        return user.teams.reduce(isGranted(to: user.name)) { result, team in
            let isMember = team.role.holds(since: self.accountsSince) { Certainty($0 != nil) }
            return result | (isMember & isGranted(to: team.name))
        }
    }

    /// Whether a user may know of an item. One in the trash is hidden from those who got their
    /// grant after its deletion, and may be hidden from others.
    func reveals(_ item: Item, to user: User) -> Certainty {
        let deletions = item.isDeleted.candidates(since: self.since).map {
            $0.value ? $0.acknowledged : nil
        }
        // Log time counts milliseconds, and a grant as old as the deletion reveals it.
        let times = deletions.compactMap { $0.map { $0 + .milliseconds(5) } }
        let deleted = times.count == deletions.count ? times.max() : nil
        return (self.isPresent(item) | .maybe)
            & self.has(user, .viewer, on: item, grantedBy: deleted)
    }
}
