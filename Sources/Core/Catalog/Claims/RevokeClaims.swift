import OrderedStorage
import Primitives
import Wire

/// Releases a user's claims in a drive after they lost access in a way that the drive's group can't
/// see: their account was disabled or removed, or their role in a team changed.
@Wire public struct RevokeClaims: Command {
    public static let rules = CommandRules(
        tag: 202, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("of") public let holder: UserName
    @Label("in") public let drive: BucketName
    /// The teams that the holder is still in, or `nil` if they have lost all access.
    @Label("keeping") @Limit(CatalogLimits.teamsPerUser) public let teams: [Membership]?

    public enum Outcome: UInt8, CommandOutcome {
        case claimsRevoked = 202
    }

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .claimsRevoked }
        try tree.wakeAllWebhooks()
        try tree.locks.release(below: []) {
            $0.holder == self.holder && !self.remains($0.basis)
        }
        // The uploads of a disabled owner take nothing from others, and may be resumed later.
        guard self.holder.owner != tree.owner else { return .claimsRevoked }
        for upload in try entry.view.fileUploads(of: self.holder, in: self.drive)
        where !self.remains(upload.basis) {
            try entry.uploads.abort(UploadName(bucket: self.drive, id: upload.id))
        }
        return .claimsRevoked
    }

    func remains(_ basis: ClaimBasis) -> Bool {
        guard let teams else { return false }
        // A grant to a team applies to all its members, whatever their role.
        return basis.principal == self.holder
            || teams.contains {
                $0.team == basis.principal && ($0.role >= .editor || basis.grantedOn != .none)
            }
    }
}
