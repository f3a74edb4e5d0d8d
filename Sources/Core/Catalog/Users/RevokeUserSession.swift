import OrderedStorage
import Primitives
import Wire

/// Revokes one of a user's sessions.
package struct RevokeUserSession: Command {
    package static let rules = CommandRules(
        tag: 52, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let user: UserName
    package let token: TokenHash

    package init(_ token: TokenHash, of user: UserName) {
        self.user = user
        self.token = token
    }

    package enum Outcome: UInt8, CommandOutcome {
        case sessionRevoked = 55
        case noSuchSession = 56
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let session = try entry.view.users.sessions(of: self.user).first {
            $0.token == self.token
        }
        guard let session else { return .noSuchSession }
        try CreateUserSession.delete(session, in: entry)
        entry.wakeClients(of: self.user)
        return .sessionRevoked
    }
}

extension RevokeUserSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.write(self.token)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let user = try UserName(from: &reader)
        self.init(try TokenHash(from: &reader), of: user)
    }
}
