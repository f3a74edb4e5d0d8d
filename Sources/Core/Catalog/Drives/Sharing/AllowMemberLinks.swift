import OrderedStorage
import Primitives
import Wire

/// Sets whether a team's editors may have share links in one of its drives.
@Wire public struct AllowMemberLinks: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 231, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let isOn: Bool
    @Label("in") public let drive: BucketName
    @Label("of") public let team: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case memberLinksSet = 231
        /// The drive doesn't exist or has a different owner.
        case noSuchDrive = 93
    }

    public var slot: Slot? { self.drive.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.team)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive), tree.owner == self.team.owner else {
            return .noSuchDrive
        }
        tree.drive.allowsMemberLinks = self.isOn
        entry.invalidateAccess(to: self.drive)
        return .memberLinksSet
    }
}
