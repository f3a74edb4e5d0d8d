import OrderedStorage
import Primitives
import Wire

/// Releases a user's claims in a drive after they lost access in a way that the drive's group can't
/// see: their account was disabled or removed, or their role in a team changed.
///
/// The user may regain access before the command applies. So it names the claims that existed
/// before their account was read, and spares all others.
@Wire public struct RevokeClaims: Command {
    public static let rules = CommandRules(
        tag: 202, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("of") public let holder: UserName
    @Label("in") public let drive: BucketName
    /// The teams that the holder is still in, or `nil` if they have lost all access.
    @Label("keeping") @Limit(CatalogLimits.teamsPerUser) public let teams: [Membership]?
    /// The IDs of the claims that may be released.
    @Limit(CatalogLimits.claimsPerDrive * 2) public var only: [UInt64]?

    @Wire public enum Outcome: CommandOutcome {
        @Tag(202) case claimsRevoked
        /// These claims remain only because the command didn't name them.
        @Tag(203) @Limit(CatalogLimits.claimsPerDrive * 2) case claimsSpared([UInt64])
    }

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .claimsRevoked }
        // The same loss of access may affect the holder's webhooks, which check it when they are
        // due.
        try tree.wakeAllWebhooks()
        let named = Set(self.only ?? [])
        var spared: Set<UInt64> = []
        func isReleased(_ id: UInt64, _ basis: ClaimBasis) -> Bool {
            guard !self.remains(basis) else { return false }
            if named.contains(id) { return true }
            spared.insert(id)
            return false
        }
        try tree.locks.release(below: []) {
            $0.holder == self.holder && isReleased($0.claimID, $0.basis)
        }
        // The uploads of a disabled owner take nothing from others, and may be resumed later.
        if self.holder.owner != tree.owner {
            for upload in try entry.view.fileUploads(of: self.holder, in: self.drive)
            where isReleased(upload.claimID, upload.basis) {
                try entry.uploads.abort(UploadName(bucket: self.drive, id: upload.id))
            }
        }
        return spared.isEmpty ? .claimsRevoked : .claimsSpared(spared.sorted())
    }

    /// Returns whether the holder still has the access on which a claim rests.
    func remains(_ basis: ClaimBasis) -> Bool {
        guard let teams else { return false }
        // A grant to a team applies to all its members, whatever their role.
        return basis.principal == self.holder
            || teams.contains {
                $0.team == basis.principal && ($0.role >= .editor || basis.grantedOn != .none)
            }
    }
}

extension Lock {
    /// Identifies the lock until it is refreshed, which checks its holder's access again.
    var claimID: UInt64 { StableHash.of(self.encoded) }
}

extension FileUpload {
    var claimID: UInt64 { StableHash.of(self.id.encoded) }
}
