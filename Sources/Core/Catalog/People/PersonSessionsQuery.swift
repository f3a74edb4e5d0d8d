package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for the sessions of a person that have not ended.
package struct PersonSessionsQuery: Query {
    package static let rules = QueryRules(tag: 51, answerTag: 51, mayAnswerFromMemory: false)

    package let person: PersonName
    package init(of person: PersonName) { self.person = person }

    package var slot: Slot? { self.person.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<[PersonSession]> {
        guard let person = try view.people.person(self.person) else { return .absent }
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        return .found(
            try view.people.sessions(of: self.person).filter {
                $0.epoch == person.sessionEpoch && $0.ends > now
            })
    }

    package static func write(_ answer: [PersonSession], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatFault) -> [PersonSession] {
        try reader.readMessages(field: "sessions", limit: CatalogLimits.sessionsPerPerson)
    }
}

extension PersonSessionsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.person) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(of: try PersonName(from: &reader))
    }
}
