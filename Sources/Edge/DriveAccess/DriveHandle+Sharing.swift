import Catalog
import Primitives

/// The grants and share links of a drive.
extension DriveHandle {
    /// Returns the grants that apply to an item, or all of the drive's if `path` is `nil`.
    package func grants(on path: ItemPath?) async throws -> [ItemGrant] {
        try await self.access.all(
            GrantsQuery(on: path, in: self.name, for: self.subject), deadline: self.deadline())
    }

    /// Returns the links to all items of the drive.
    package func allLinks() async throws -> [DriveLink] {
        try await self.access.all(
            AllDriveLinksQuery(in: self.name, for: self.subject), deadline: self.deadline())
    }

    /// Returns the links to an item, with their states. The subject must be a manager.
    package func links(to path: ItemPath) async throws -> [DriveAccess.ListedLink] {
        let deadline = self.deadline()
        let links = try await self.access.query(
            DriveLinksQuery(to: path, in: self.name, for: self.subject), deadline: deadline)
        // All links are to the same item, so the state depends only on the creator.
        var known: [UserName: DriveAccess.LinkState] = [:]
        var listed: [DriveAccess.ListedLink] = []
        for link in links {
            var state: DriveAccess.LinkState
            if let former = known[link.creator] {
                state = former
            } else {
                state = try await self.access.state(of: link, deadline: deadline)
                known[link.creator] = state
            }
            if link.isUsedUp { state = .usedUp }
            if self.access.hasExpired(link) { state = .expired }
            listed.append(DriveAccess.ListedLink(link: link, state: state))
        }
        return listed
    }

    /// Counts the links to an item and to everything below it, and returns the first `limit` of
    /// them. The subject must be an editor, and gets the links themselves only as a manager.
    package func nestedLinks(
        below number: ItemNumber, limit: Int
    ) async throws -> (count: Int, links: [DriveLink]) {
        let deadline = self.deadline()
        let item = DriveItem(number, in: self.name)
        var (count, links, start) = (0, [DriveLink](), [UInt8]())
        repeat {
            let page = try await self.access.query(
                NestedLinksQuery(below: item, for: self.subject, start: start), deadline: deadline)
            count += Int(page.count)
            links += page.links.prefix(limit - links.count)
            start = page.links.next?.bytes ?? []
        } while !start.isEmpty
        return (count, links)
    }

    /// Changes a link's settings. Its token stays the same.
    ///
    /// - Parameter password: The new password, or `nil` to keep the current one.
    package func change(
        _ link: DriveLink, _ changes: LinkChanges, password: NewSetting<String>? = nil
    ) async throws {
        var changes = changes
        if let password {
            changes.password = NewSetting(
                try await self.access.record(of: password.value, for: self.subject))
        }
        _ = try await self.access.change(
            ChangeDriveLink(link.token, in: self.name, by: self.subject, changes),
            deadline: self.deadline())
    }

    /// Revokes a link. Returns `false` if there is no such link.
    package func revoke(_ link: DriveLink) async throws -> Bool {
        let delete = DeleteDriveLink(link.token, in: self.name, by: self.subject)
        return try await self.access.submit(delete, deadline: self.deadline()) == .linkDeleted
    }
}
