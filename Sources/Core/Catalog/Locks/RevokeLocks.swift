import OrderedStorage
import Primitives
import Wire

/// Releases a user's locks in a drive after they lost access in a way that the drive's group can't
/// see: their account was disabled or removed, or their role in a team changed.
package struct RevokeLocks: Command {
    package static let rules = CommandRules(
        tag: 202, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let drive: BucketName
    package let holder: UserName
    /// The teams that the holder is still in, or `nil` if they have lost all access.
    package let teams: [Membership]?

    package init(of holder: UserName, in drive: BucketName, keeping teams: [Membership]?) {
        self.drive = drive
        self.holder = holder
        self.teams = teams
    }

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

extension RevokeLocks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.holder)
        writer.writeOptional(self.teams) { $0.writeMessages($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.holder = try UserName(from: &reader)
        self.teams = try reader.readOptional { (reader) throws(FormatError) -> [Membership] in
            try reader.readMessages(field: "teams", limit: CatalogLimits.teamsPerUser)
        }
    }
}
