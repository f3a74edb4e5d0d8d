/// An existing item on which a subject has the role that their request needs.
struct AuthorizedItem {
    let item: Item
    let path: FoundPath
    let subject: Subject
    let access: ItemAccess

    var located: LocatedItem { LocatedItem(self.item, in: self.path.folders, for: self.access) }

    /// Returns whether a subject that passed `requireLinking` may see and change a link.
    func controls(_ link: ShareLink) -> Bool {
        self.access.role == .manager || link.creator == self.subject.user
    }
}

extension DriveView {
    /// Which items in the trash a request may name.
    enum Trash {
        case excluded
        /// Those that were deleted after the subject got access.
        case visible
        case included
    }

    /// Resolves a path, and authorizes the subject to act with `role` on its item.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` or `.forbidden`.
    func require(
        _ path: ItemPath, for subject: Subject, as role: DriveRole = .viewer,
        trash: Trash = .excluded
    ) throws -> AuthorizedItem {
        let found = try self.find(path)
        // Grants can't change a reader's refusal, so they aren't looked up.
        if found.item == nil, role == .viewer { throw DriveRefusal.noSuchItem }
        let access = try self.require(role, of: subject, on: found.items)
        guard let item = found.item,
            found.isPresent || trash == .included
                || trash == .visible && found.isVisible(with: access)
        else { throw DriveRefusal.noSuchItem }
        return AuthorizedItem(item: item, path: found, subject: subject, access: access)
    }

    /// Like `require`, for those who may have links to the item: its managers, and the editors of
    /// the owning team if that allows it. A scope below manager never allows links.
    func requireLinking(
        _ path: ItemPath, for subject: Subject, trash: Trash = .excluded
    ) throws -> AuthorizedItem {
        let owner = try self.owner()
        let isMember =
            subject.teams.contains { $0.team.owner == owner && $0.role == .editor }
            && (subject.scope?.role ?? .manager) == .manager
        let mayLink = try isMember && self.row()?.allowsMemberLinks == true
        return try self.require(path, for: subject, as: mayLink ? .editor : .manager, trash: trash)
    }

    /// Authorizes the subject to act with `role` on the last of `items`, which start at the root.
    @discardableResult
    func require(_ role: DriveRole, of subject: Subject, on items: [Item]) throws -> ItemAccess {
        guard let access = try self.access(of: subject, to: items) else {
            // Not `.forbidden`, which would tell a stranger that the item exists.
            throw DriveRefusal.noSuchItem
        }
        guard access.allows(role) else { throw DriveRefusal.forbidden }
        return access
    }

    /// Returns the current or the given version of a file, which the subject must be able to read.
    func requireFile(of target: AuthorizedItem, version: VersionID?) throws -> StoredFile {
        let file = try self.file(
            of: target.item, version: version, for: target.subject, with: target.access)
        guard let file else { throw DriveRefusal.noSuchItem }
        return file
    }
}
