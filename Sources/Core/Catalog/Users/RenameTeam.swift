import OrderedStorage
import Primitives
import Wire

/// Sets a team's display name. Administrators and the team's managers may do this.
package struct RenameTeam: Command {
    package static let rules = CommandRules(
        tag: 121, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let name: UserName
    package let displayName: String

    package init(_ name: UserName, to displayName: String) {
        self.name = name
        self.displayName = displayName
    }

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

extension RenameTeam: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.writeString(self.displayName)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try UserName(from: &reader),
            to: try reader.readString(field: "display name", limit: CatalogLimits.userLabelBytes))
    }
}
