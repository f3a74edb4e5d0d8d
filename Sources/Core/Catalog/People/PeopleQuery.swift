package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for one page of the people that the group holds, in the order of slot and name.
package struct PeopleQuery: Query {
    package static let rules = QueryRules(tag: 49, answerTag: 49, mayAnswerFromMemory: false)

    package let after: PersonName?
    /// At most `CatalogLimits.peoplePage`.
    package let limit: Int

    package init(after: PersonName? = nil, limit: Int = CatalogLimits.peoplePage) {
        self.after = after
        self.limit = limit
    }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<PeoplePage> {
        .found(
            PeoplePage(
                try view.people.page(after: self.after, limit: self.limit),
                of: try view.ownedSlots()))
    }

    package static func withoutSecrets(_ answer: PeoplePage) -> PeoplePage {
        PeoplePage(answer.people.map(\.withoutSecrets), of: answer.slots)
    }
}

package struct PeoplePage: Equatable, Sendable {
    package let people: [Person]
    /// The slots that the group owned then: none of their people is missing.
    package let slots: SlotTally

    package init(_ people: [Person], of slots: SlotTally) {
        self.people = people
        self.slots = slots
    }
}

extension PeopleQuery: WireMessage {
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

extension PeoplePage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.people)
        writer.write(self.slots)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(
            try reader.readMessages(field: "people", limit: CatalogLimits.peoplePage),
            of: try SlotTally(from: &reader))
    }
}
