import OrderedStorage
import Primitives
import Wire

/// Permanently deletes a user, and transfers or deletes their personal drive. The name is never
/// reused. If the user is already deleted, nothing changes, since the drive may be another's now.
@Wire public struct RemoveUser: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 55, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let name: UserName
    /// The drive's new owner, or `nil` to delete the drive.
    public let newOwner: UserName?

    public enum Outcome: UInt8, CommandOutcome {
        case userRemoved = 64
        case noSuchUser = 51
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name) else { return .noSuchUser }
        guard !user.isRemoved else { return .userRemoved }
        user.isRemoved = true
        user.isDisabled = true
        user.teams = []
        user.replacePassword(with: nil)
        try entry.set(user)
        try entry.handOver(self.name.drive, from: self.name, to: self.newOwner)
        return .userRemoved
    }
}

extension OpenEntry {
    /// Transfers a drive to `newOwner`, or deletes it with all its contents if `newOwner` is `nil`.
    func handOver(
        _ drive: BucketName, from former: UserName, to newOwner: UserName?
    ) throws(StoreError) {
        try self.quotas.set(BucketCharges(), of: drive)
        // Locks and unfinished uploads end with the access that allowed them. This basis stands for
        // owning the drive, so those that rest on a grant survive a transfer.
        let basis = ClaimBasis(principal: former, grantedOn: .none)
        try self.tree(of: drive)?.locks.release(below: []) { newOwner == nil || $0.basis == basis }
        try self.tree(of: drive)?.claims.abortUploads(on: basis)
        guard let newOwner else {
            if let tree = try self.tree(of: drive), let root = try tree.view.item(.root) {
                try tree.purge(root)
            }
            return
        }
        guard let bucket = try self.anyBucket(drive), bucket.owner != newOwner.owner else { return }
        try self.tree(of: drive)?.drive.allowsMemberLinks = false
        try self.set(Tables.buckets[drive], to: bucket.with(\.owner, newOwner.owner))
        self.invalidate(.bucket(drive))
        // The drive keeps its name. This notice puts it in the new owner's list of shares.
        let notice = ShareNotice(
            item: DriveItem(.root, in: drive), recipient: newOwner, role: .manager,
            name: drive.text,
            isFolder: true, sharedBy: former, change: self.version)
        self.put(notice.key, notice)
    }
}
