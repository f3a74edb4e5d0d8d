import OrderedStorage
import Primitives
import Wire

/// Grants or revokes a role on an item. The recipient's group is informed through a `ShareNotice`.
@Wire public struct SetGrant: ItemCommand {
    public static let rules = CommandRules(tag: 71, scope: .dataGroups, proposer: .edge)

    /// The new role, or `nil` to revoke it. Grants on ancestors are unaffected.
    @Label("_") public let role: DriveRole?
    @Label("to") public let recipient: UserName
    @Label("on") public let path: ItemPath
    @Label("in") public let drive: BucketName
    /// The user who shares the item.
    @Label("by") @Convertible public let subject: Subject
    /// When the grant expires, or `nil` to keep that as it is.
    public var expires: NewSetting<Timestamp>?

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let found = try tree.view.find(self.path)
        // Any user may give up their own grant.
        if self.role != nil || self.recipient != self.subject.user {
            try tree.view.require(.manager, of: self.subject, on: found.items)
        } else if try tree.view.rights(of: self.subject, to: found.items) == nil {
            throw DriveRefusal.noSuchItem
        }
        guard let item = found.item, found.isPresent || self.role == nil else {
            throw DriveRefusal.noSuchItem
        }
        guard self.recipient.owner != tree.owner else { throw DriveRefusal.isOwner }
        let before = try tree.view.grant(on: item.number, to: self.recipient)
        let expires = try self.expiry(replacing: before, on: found.items, in: tree)
        let isIgnored = self.role == nil && PlantedBug.keepRevokedGrant.isPlanted
        // An expired grant is revoked too, or a corrected clock could bring it back.
        let stored = try entry.view.get(Tables.grants[self.drive, item.number, self.recipient])
        if stored?.role == self.role && stored?.expires == expires || isIgnored {
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        if self.role != nil, before == nil {
            let grants = try entry.view.values(Tables.grants.prefix(self.drive, item.number))
            try tree.claims.admit(
                self.subject.user, beside: grants.map(\.grantedBy),
                limit: CatalogLimits.grantsPerItem, or: .tooManyGrants)
        }
        // A grant shows history from its start, which a change of role keeps. But an uploader could
        // see nothing, so their promotion starts anew, and reveals no earlier trash or versions.
        let seen = before?.role == .uploader ? nil : before
        let grant = self.role.map {
            Grant(
                role: $0, grantedBy: self.subject.user, granted: seen?.granted ?? entry.now,
                change: seen?.change ?? entry.version, expires: expires)
        }
        try tree.setGrant(
            grant, of: self.recipient, on: item, in: found.folders, by: self.subject.user)
        if grant != nil { RevokeNestedShareLinks.interruptMoves(of: found.items, in: tree) }
        let isExpiryChanged = grant != nil && expires != before?.expires
        return try tree.report(
            item, in: found.folders, for: self.subject, as: self.role == nil ? .unshared : .shared,
            [
                .user: self.recipient.text, .role: self.role.map { "\($0)" },
                .previousRole: before?.role == self.role ? nil : before.map { "\($0.role)" },
                .expires: isExpiryChanged ? AuditDetails.text(expires?.milliseconds) : nil,
            ])
    }

    /// Returns when the new grant expires. Managers whose own role expires can't give themselves or
    /// their teams access beyond that time.
    private func expiry(
        replacing before: Grant?, on items: [Item], in tree: DriveTree
    ) throws(StoreError) -> Timestamp? {
        guard self.role != nil else { return nil }
        let wanted = (self.expires ?? NewSetting(before?.expires)).value
        let principals = [self.subject.user] + self.subject.teams.map(\.team)
        guard principals.contains(self.recipient), !self.subject.manages(tree.owner) else {
            return wanted
        }
        var limit = tree.entry.now
        for item in items {
            for principal in principals {
                guard let own = try tree.view.grant(on: item.number, to: principal),
                    own.role == .manager
                else { continue }
                guard let end = own.expires else { return wanted }
                limit = max(limit, end)
            }
        }
        return min(wanted ?? limit, limit)
    }
}
