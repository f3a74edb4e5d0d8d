package import OrderedStorage
package import Primitives
internal import Wire

/// Returns one page of the users in this Raft group, ordered by slot and name.
package struct UsersQuery: Query {
    package static let rules = QueryRules(tag: 49, answerTag: 49, mayAnswerFromMemory: false)

    package let after: UserName?
    /// At most `CatalogLimits.usersPage`.
    package let limit: Int

    package init(after: UserName? = nil, limit: Int = CatalogLimits.usersPage) {
        self.after = after
        self.limit = limit
    }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UsersPage> {
        .found(
            UsersPage(
                try view.users.page(after: self.after, limit: self.limit),
                of: try view.ownedSlots()))
    }

    package static func withoutSecrets(_ answer: UsersPage) -> UsersPage {
        UsersPage(answer.users.map(\.withoutSecrets), of: answer.slots)
    }
}

/// One page of a group's users.
package struct UsersPage: Equatable, Sendable {
    package let users: [User]
    /// The slots that the group owned at the time. The listing is complete for these.
    package let slots: SlotTally

    package init(_ users: [User], of slots: SlotTally) {
        self.users = users
        self.slots = slots
    }
}

extension UsersQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.usersPage))
    }
}

extension UsersPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.users)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            try reader.readMessages(field: "users", limit: CatalogLimits.usersPage),
            of: try SlotTally(from: &reader))
    }
}
