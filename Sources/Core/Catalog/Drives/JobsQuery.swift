package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for the jobs of a person, those of the last day included.
package struct JobsQuery: Query {
    package static let rules = QueryRules(tag: 55, answerTag: 55, mayAnswerFromMemory: false)

    package let person: PersonName
    package init(of person: PersonName) { self.person = person }

    package var slot: Slot? { self.person.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<[DriveJob]> {
        .found(try view.jobs(of: self.person))
    }

    package static func write(_ answer: [DriveJob], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(from reader: inout ByteReader) throws(FormatFault) -> [DriveJob]
    {
        try reader.readMessages(field: "jobs", limit: CatalogLimits.jobsPerPerson)
    }
}

extension JobsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.person) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(of: try PersonName(from: &reader))
    }
}
