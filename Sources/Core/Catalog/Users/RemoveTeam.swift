import OrderedStorage
import Primitives
import Wire

/// Permanently deletes a team, after its members and drives have been removed. The name is never
/// reused.
package struct RemoveTeam: Command {
    package static let rules = CommandRules(
        tag: 61, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let name: UserName
    package init(_ name: UserName) { self.name = name }

    package enum Outcome: UInt8, CommandOutcome {
        case teamRemoved = 78
        case noSuchTeam = 38
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var team = try entry.view.users.team(self.name) else { return .noSuchTeam }
        team.isRemoved = true
        team.members = []
        entry.set(team)
        return .teamRemoved
    }
}

extension RemoveTeam: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UserName(from: &reader))
    }
}
