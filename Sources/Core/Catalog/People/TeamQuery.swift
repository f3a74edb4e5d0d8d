package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for a team and its members.
package struct TeamQuery: Query {
    package static let rules = QueryRules(tag: 53, answerTag: 53, mayAnswerFromMemory: true)

    package let name: PersonName
    package init(_ name: PersonName) { self.name = name }

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<Team> {
        try view.people.team(self.name).map { .found($0) } ?? .absent
    }
}

/// Asks for one page of the teams that the group holds, in the order of slot and name.
package struct TeamsQuery: Query {
    package static let rules = QueryRules(tag: 54, answerTag: 54, mayAnswerFromMemory: false)

    package let after: PersonName?
    /// At most `CatalogLimits.peoplePage`.
    package let limit: Int

    package init(after: PersonName? = nil, limit: Int = CatalogLimits.peoplePage) {
        self.after = after
        self.limit = limit
    }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<TeamsPage> {
        .found(
            TeamsPage(
                teams: try view.people.teams(after: self.after, limit: self.limit),
                slots: try view.ownedSlots()))
    }
}

package struct TeamsPage: Equatable, Sendable {
    package let teams: [Team]
    /// The slots that the group owned then: none of their teams is missing.
    package let slots: SlotTally
}

extension TeamQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(try PersonName(from: &reader))
    }
}

extension TeamsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.peoplePage))
    }
}

extension TeamsPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.teams)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            teams: try reader.readMessages(field: "teams", limit: CatalogLimits.peoplePage),
            slots: try SlotTally(from: &reader))
    }
}
