import OrderedStorage
import Primitives
import Wire

/// Returns an access key.
package struct AccessKeyQuery: Query {
    package static let rules = QueryRules(
        tag: 6, answerTag: 9, mayAnswerFromMemory: true)

    package let id: AccessKeyID

    package init(_ id: AccessKeyID) {
        self.id = id
    }

    package var slot: Slot? { self.id.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AccessKey> {
        try view.accessKey(self.id).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: AccessKey) -> AccessKey {
        answer.withoutSecret
    }
}

extension AccessKeyQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try AccessKeyID(from: &reader))
    }
}
