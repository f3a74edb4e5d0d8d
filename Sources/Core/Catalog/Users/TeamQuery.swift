package import OrderedStorage
package import Primitives
internal import Wire

/// Returns a team and its members.
package struct TeamQuery: Query {
    package static let rules = QueryRules(tag: 53, answerTag: 53, mayAnswerFromMemory: true)

    package let name: UserName
    package init(_ name: UserName) { self.name = name }

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Team> {
        try view.users.team(self.name).map { .found($0) } ?? .absent
    }
}

/// Returns one page of the teams in this Raft group, ordered by slot and name.
package struct TeamsQuery: Query {
    package static let rules = QueryRules(tag: 54, answerTag: 54, mayAnswerFromMemory: false)

    package let after: UserName?
    /// At most `CatalogLimits.usersPage`.
    package let limit: Int

    package init(after: UserName? = nil, limit: Int = CatalogLimits.usersPage) {
        self.after = after
        self.limit = limit
    }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TeamsPage> {
        .found(
            TeamsPage(
                teams: try view.users.teams(after: self.after, limit: self.limit),
                slots: try view.ownedSlots()))
    }
}

/// One page of a group's teams.
package struct TeamsPage: Equatable, Sendable {
    package let teams: [Team]
    /// The slots that the group owned at the time. The listing is complete for these.
    package let slots: SlotTally
}

extension TeamQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UserName(from: &reader))
    }
}

extension TeamsQuery: WireMessage {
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

extension TeamsPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.teams)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            teams: try reader.readMessages(field: "teams", limit: CatalogLimits.usersPage),
            slots: try SlotTally(from: &reader))
    }
}
