import OrderedStorage
import Primitives
import Wire

/// Returns a node's record and enrollment. Either may be missing.
package struct EnrollmentQuery: Query {
    package static let rules = QueryRules(tag: 154, answerTag: 154, mayAnswerFromMemory: false)

    package struct Answer: Equatable, Sendable {
        package let record: NodeRecord?
        package let enrollment: Enrollment?

        package init(record: NodeRecord?, enrollment: Enrollment?) {
            self.record = record
            self.enrollment = enrollment
        }
    }

    package let node: NodeID
    package init(_ node: NodeID) { self.node = node }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer> {
        let key = Enrollment.key(of: self.node)
        return .found(
            Answer(
                record: try view.node(self.node),
                enrollment: try view.row(CatalogFamilies.rows, key, as: Enrollment.self)))
    }
}

extension EnrollmentQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.node.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(NodeID(try reader.read()))
    }
}

extension EnrollmentQuery.Answer: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.record)
        writer.writeOptionalMessage(self.enrollment)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            record: try reader.readOptionalMessage(), enrollment: try reader.readOptionalMessage())
    }
}
