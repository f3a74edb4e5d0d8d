import OrderedStorage
import Primitives
import Wire

/// Returns a user's jobs, including those that finished within the last day.
package struct JobsQuery: Query {
    package static let rules = QueryRules(tag: 55, answerTag: 55, mayAnswerFromMemory: false)

    package let user: UserName
    package init(of user: UserName) { self.user = user }

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[DriveJob]> {
        .found(try view.jobs(of: self.user))
    }

    package static func write(_ answer: [DriveJob], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(from reader: inout ByteReader) throws(FormatError) -> [DriveJob]
    {
        try reader.readMessages(field: "jobs", limit: CatalogLimits.jobsPerUser)
    }
}

extension JobsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.user) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try UserName(from: &reader))
    }
}
