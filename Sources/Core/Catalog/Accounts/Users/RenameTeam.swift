import OrderedStorage
import Primitives
import Wire

/// Sets a team's display name. Administrators and the team's managers may do this.
@Wire public struct RenameTeam: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 121, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let name: UserName
    @Label("to") @Limit(CatalogLimits.userLabelBytes) public let displayName: String

    public enum Outcome: UInt8, CommandOutcome {
        case teamRenamed = 121
        case noSuchTeam = 38
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.name)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.name), !team.isRemoved else {
            return .noSuchTeam
        }
        team.displayName = self.displayName
        try entry.set(team)
        return .teamRenamed
    }
}
