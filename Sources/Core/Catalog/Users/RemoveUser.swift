package import OrderedStorage
package import Primitives
internal import Wire

/// Removes a user for good. The drive of that name goes to somebody else, or is deleted with everything in it. The
/// name is never given out again. For a user who was removed before, only the drive changes its owner or goes.
package struct RemoveUser: Command {
    package static let rules = CommandRules(
        tag: 55, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let name: UserName
    /// Who gets the drive; nil: nobody.
    package let heir: UserName?

    package init(_ name: UserName, heir: UserName?) {
        self.name = name
        self.heir = heir
    }

    package enum Outcome: UInt8, CommandOutcome {
        case userRemoved = 64
        case noSuchUser = 51
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isOfAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name) else { return .noSuchUser }
        if !user.isRemoved {
            user.isRemoved = true
            user.isDisabled = true
            user.teams = []
            user.replacePassword(with: nil)
            try entry.set(user)
        }
        try entry.handOver(self.name.drive, from: self.name, to: self.heir)
        return .userRemoved
    }
}

extension OpenEntry {
    /// Gives a drive to another owner; nil deletes it with everything in it.
    func handOver(
        _ drive: BucketName, from former: UserName, to heir: UserName?
    ) throws(StoreError) {
        try self.quotas.set(BucketCharges(), of: drive)
        guard let heir else {
            if let tree = try self.tree(of: drive), let root = try tree.view.item(.root) {
                try tree.purge(root)
            }
            return
        }
        guard let bucket = try self.anyBucket(drive), bucket.owner != heir.owner else { return }
        let rows = CatalogFamilies.rows
        self.setBucket(drive, bucket.with(owner: heir.owner))
        self.delete(rows, CatalogKeys.bucket(drive, of: bucket.owner))
        self.put(rows, CatalogKeys.bucket(drive, of: heir.owner), [])
        self.invalidate(.bucket(drive))
        let notice = ShareNotice(
            item: DriveItem(.root, in: drive), recipient: heir, role: .manager, name: drive.text,
            isFolder: true, sharedBy: former, change: self.version)
        self.put(rows, CatalogKeys.shareNotice(notice), notice.encoded)
    }
}

extension RemoveUser: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.writeOptionalMessage(self.heir)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try UserName(from: &reader)
        self.init(name, heir: try reader.readOptionalMessage())
    }
}
