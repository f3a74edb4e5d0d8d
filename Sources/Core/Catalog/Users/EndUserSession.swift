package import OrderedStorage
package import Primitives
internal import Wire

/// Ends a session of a user.
package struct EndUserSession: Command {
    package static let rules = CommandRules(
        tag: 52, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let user: UserName
    package let token: SessionToken

    package init(_ token: SessionToken, of user: UserName) {
        self.user = user
        self.token = token
    }

    package enum Outcome: UInt8, CommandOutcome {
        case sessionEnded = 55
        case noSuchSession = 56
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let session = try entry.view.users.sessions(of: self.user).first {
            $0.token == self.token
        }
        guard let session else { return .noSuchSession }
        try CreateUserSession.end(session, in: entry)
        entry.wakeClients(of: self.user)
        return .sessionEnded
    }
}

extension EndUserSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.user)
        writer.write(self.token)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let user = try UserName(from: &reader)
        self.init(try SessionToken(from: &reader), of: user)
    }
}
