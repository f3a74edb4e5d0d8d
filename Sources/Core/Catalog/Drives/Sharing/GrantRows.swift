import OrderedStorage
import Primitives
import Wire

extension Grant {
    var lifespan: Lifespan? {
        let stamp = self.keptUntil == nil ? nil : self.expires
        return (self.keptUntil ?? self.expires).map { Lifespan(start: $0, end: $0, stamp: stamp) }
    }

    /// Revokes a grant, with the same effects as `SetGrant`. If only the date says so, it keeps the
    /// row, and reinstates it if log time goes back.
    static func expire(_ old: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let (drive, number, recipient) = try key.fields(in: Tables.grants)
        var grant = old
        guard let tree = try entry.tree(of: drive) else { return try entry.set(key, to: nil) }
        guard let item = try tree.view.item(number) else {
            // The item is being purged, which deletes the grant and informs the recipient.
            (grant.expires, grant.keptUntil) = (nil, nil)
            return try entry.set(key, to: grant)
        }
        let span = Lifespan(start: grant.granted, end: grant.expires ?? entry.now)
        guard entry.clock.hasEnded(span) else {
            let isValid = span.end > entry.now
            grant.keptUntil = isValid ? nil : entry.clock.end(of: span)
            // The row stays, so nothing else would end the leases that the grant has allowed.
            entry.invalidateAccess(to: drive)
            try tree.notify(
                recipient, of: isValid ? grant.role : nil, on: item, by: grant.grantedBy)
            return try entry.set(key, to: grant)
        }
        let folders = try tree.view.folders(above: item) ?? []
        try tree.setGrant(nil, of: recipient, on: item, in: folders, by: grant.grantedBy)
    }
}

extension DriveTree {
    /// Returns whether the subject may act with `role` on an item.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    func allows(
        _ role: DriveRole, to subject: Subject, on items: [Item]
    ) throws(StoreError) -> Bool {
        try self.view.access(of: subject, to: items)?.allows(role) ?? false
    }

    /// Returns whether the item itself has a grant or a link, of any kind.
    func hasShareOrLink(_ item: Item) throws(StoreError) -> Bool {
        if try self.isShared([item], beyond: []) { return true }
        return try self.entry.view.contains(Tables.linksByItem.prefix(self.name, item.number))
    }

    /// Returns whether any of `folders` that is not among `others` has a grant.
    func isShared(_ folders: [Item], beyond others: [Item]) throws(StoreError) -> Bool {
        let known = Set(others.map(\.number))
        for folder in folders where !known.contains(folder.number) {
            if try self.entry.view.contains(Tables.grants.prefix(self.name, folder.number)) {
                return true
            }
        }
        return false
    }

    /// Writes or deletes a grant, releases the claims that it no longer allows, and informs the
    /// recipient.
    func setGrant(
        _ grant: Grant?, of recipient: UserName, on item: Item, in folders: [Item],
        by user: UserName
    ) throws(StoreError) {
        let key = Tables.grants[self.name, item.number, recipient]
        let old = try self.entry.view.get(key)
        let before = old?.role ?? .viewer
        let payer = old == nil ? self.quota.payer : old?.payer
        var grant = grant
        grant?.payer = payer
        if (old == nil) != (grant == nil) {
            try self.entry.quotas.addUsage(
                0, items: old == nil ? 1 : -1, paidBy: payer, to: self.name)
        }
        try self.entry.set(key, to: grant)
        if before != .viewer, before != grant?.role, grant?.role ?? .viewer < .editor {
            let basis = ClaimBasis(principal: recipient, grantedOn: item.number)
            try self.locks.release(below: folders + [item]) { $0.basis == basis }
            try self.claims.abortUploads(on: basis)
        }
        try self.notify(recipient, of: grant?.role, on: item, by: user)
    }

    func queueNotice(
        to recipient: UserName, of role: DriveRole?, on item: Item, by user: UserName
    ) throws(StoreError) {
        var notice = ShareNotice(
            item: DriveItem(item.number, in: self.name), recipient: recipient, role: role,
            name: self.title(of: item), isFolder: item.isFolder, sharedBy: user,
            change: self.entry.version)
        if role != nil, let hash = item.file?.fingerprint,
            try self.entry.view.clusterVersion() >= .release04
        {
            notice.fingerprint = hash
        }
        self.entry.put(notice.key, notice)
    }

    /// Tells those with whom a file is shared that it has another fingerprint.
    ///
    /// Each notice costs two commands, so typing sends none, and a file with very many recipients
    /// informs only some. The others find the new content once they accept the share.
    func fingerprintChanged(from before: Item, to item: Item) throws(StoreError) {
        guard !self.isTyping, let hash = item.file?.fingerprint, hash != before.file?.fingerprint
        else { return }
        let grants = self.entry.view.scan(Tables.grants.prefix(self.name, item.number))
        for _ in 0..<Self.maxRefreshedShares {
            guard self.entry.hasSpareRows, let recipient = try grants.next()?.fields().2,
                try self.entry.view.clusterVersion() >= .release04
            else { return }
            guard let grant = try self.view.grant(on: item.number, to: recipient) else { continue }
            try self.queueNotice(to: recipient, of: grant.role, on: item, by: grant.grantedBy)
        }
    }

    private static let maxRefreshedShares = 100
}
