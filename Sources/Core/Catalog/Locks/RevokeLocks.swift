import OrderedStorage
import Primitives
import Wire

/// Releases a user's locks in a drive after they lost access in a way that the drive's group can't
/// see: their account was disabled or removed, or their role in a team changed.
@Wire package struct RevokeLocks: Command {
    package static let rules = CommandRules(
        tag: 202, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("of") package let holder: UserName
    @Label("in") package let drive: BucketName
    /// The teams that the holder is still in, or `nil` if they have lost all access.
    @Label("keeping") @Limit(CatalogLimits.teamsPerUser) package let teams: [Membership]?

    package enum Outcome: UInt8, CommandOutcome {
        case locksRevoked = 202
    }

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.tree(of: self.drive)?.locks.release(below: []) {
            $0.holder == self.holder && !self.remains($0.basis)
        }
        return .locksRevoked
    }

    private func remains(_ basis: Lock.Basis) -> Bool {
        guard let teams else { return false }
        // A grant to a team applies to all its members, whatever their role.
        return basis.principal == self.holder
            || teams.contains {
                $0.team == basis.principal && ($0.role >= .editor || basis.grantedOn != .none)
            }
    }
}
