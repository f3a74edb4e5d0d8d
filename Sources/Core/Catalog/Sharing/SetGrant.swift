package import OrderedStorage
package import Primitives
internal import Wire

/// Grants or revokes a role on an item. The recipient's group is informed through a `ShareNotice`.
package struct SetGrant: DriveCommand {
    package static let rules = CommandRules(
        tag: 71, scope: .dataGroups, proposer: .edge)

    package let drive: BucketName
    /// The user who shares the item.
    package let subject: Subject
    package let path: ItemPath
    package let recipient: UserName
    /// The new role, or `nil` to revoke it. Grants on ancestors are unaffected.
    package let role: DriveRole?

    package init(
        _ role: DriveRole?, to recipient: UserName, on path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.recipient = recipient
        self.role = role
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        // Any user may give up their own grant.
        let isOwn = self.role == nil && self.recipient == self.subject.user
        let refusal: DriveRefusal? =
            isOwn
            ? try tree.rights(of: self.subject, to: found.items) == nil ? .noSuchItem : nil
            : try tree.refusal(of: self.subject, as: .manager, on: found.items)
        if let refusal { return .driveRefused(refusal) }
        guard let item = found.item, found.isPresent || self.role == nil else {
            return .driveRefused(.noSuchItem)
        }
        guard self.recipient.owner != tree.owner else { return .driveRefused(.isOwner) }
        let rows = CatalogFamilies.rows
        let key = CatalogKeys.grant(on: item.number, to: self.recipient, in: self.drive)
        let before = try entry.view.row(rows, key, as: Grant.self)
        if before?.role == self.role {
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        if let role {
            if before == nil, try self.isFull(item.number, entry) {
                return .driveRefused(.limitReached)
            }
            let seen = before?.role == .uploader ? nil : before
            let grant = Grant(
                role: role, grantedBy: self.subject.user, granted: seen?.granted ?? entry.now,
                change: seen?.change ?? entry.version)
            entry.put(rows, key, grant.encoded)
        } else {
            entry.delete(rows, key)
        }
        if self.role ?? .viewer < .editor {
            let basis = Lock.Basis(principal: self.recipient, grantedOn: item.number)
            try tree.locks.release(below: found.items) { $0.basis == basis }
        }
        tree.notify(self.recipient, of: self.role, on: item, by: self.subject.user)
        return try tree.report(
            item, in: found.folders, for: self.subject, as: self.role == nil ? .unshared : .shared,
            [
                .user: self.recipient.text, .role: self.role.map { "\($0)" },
                .previousRole: before.map { "\($0.role)" },
            ])
    }

    private func isFull(_ item: ItemNumber, _ entry: OpenEntry) throws(StoreError) -> Bool {
        let cursor = entry.view.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.grants(on: item, in: self.drive)))
        var count = 0
        while try cursor.next() != nil { count += 1 }
        return count >= CatalogLimits.grantsPerItem
    }
}

extension SetGrant: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.recipient)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.path = try ItemPath(from: &reader)
        self.recipient = try UserName(from: &reader)
        self.role = try reader.readOptional { (reader) throws(FormatError) in
            try DriveRole(from: &reader)
        }
    }
}
