import OrderedStorage
import Primitives
import Wire

/// Returns the group's ownership of a slot, or `.absent` if it never owned it.
package struct SlotQuery: Query {
    package static let rules = QueryRules(
        tag: 7, answerTag: 10, mayAnswerFromMemory: true)

    package let target: Slot

    package init(of target: Slot) {
        self.target = target
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<SlotOwnership> {
        try view.ownership(of: self.target).map { .found($0) } ?? .absent
    }
}

extension SlotQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.target.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try Slot(rawValue: reader.read()))
    }
}
