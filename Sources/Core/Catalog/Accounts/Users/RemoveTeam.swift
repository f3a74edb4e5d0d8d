import OrderedStorage
import Primitives
import Wire

/// Permanently deletes a team, after its members and drives have been removed. The name is never
/// reused.
@Wire public struct RemoveTeam: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 61, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let name: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case teamRemoved = 78
        case noSuchTeam = 38
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.name) else { return .noSuchTeam }
        team.isRemoved = true
        team.members = []
        try entry.set(team)
        return .teamRemoved
    }
}
