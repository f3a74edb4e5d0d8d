import OrderedStorage
import Primitives
import Wire

/// Sets a team's display name. Administrators and the team's managers may do this.
@Wire package struct RenameTeam: Command {
    package static let rules = CommandRules(
        tag: 121, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") package let name: UserName
    @Label("to") @Limit(CatalogLimits.userLabelBytes) package let displayName: String

    package enum Outcome: UInt8, CommandOutcome {
        case teamRenamed = 121
        case noSuchTeam = 38
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator || proof.isManager(of: self.name)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.name), !team.isRemoved else {
            return .noSuchTeam
        }
        team.displayName = self.displayName
        entry.set(team)
        return .teamRenamed
    }
}
