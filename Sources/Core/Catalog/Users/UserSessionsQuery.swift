import OrderedStorage
import Primitives
import Wire

/// Returns a user's sessions that are neither expired nor revoked.
package struct UserSessionsQuery: Query {
    package static let rules = QueryRules(tag: 51, answerTag: 51, mayAnswerFromMemory: false)

    package let user: UserName
    package init(of user: UserName) { self.user = user }

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UserSession]> {
        guard let user = try view.users.user(self.user) else { return .absent }
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        return .found(
            try view.users.sessions(of: self.user).filter {
                $0.epoch == user.sessionEpoch && $0.expires > now
            })
    }

    package static func write(_ answer: [UserSession], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [UserSession] {
        try reader.readMessages(field: "sessions", limit: CatalogLimits.sessionsPerUser)
    }
}

extension UserSessionsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.user) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try UserName(from: &reader))
    }
}
