package import OrderedStorage
package import Primitives
internal import Wire

/// Asks whether the group owns a slot. Absent if the group never owned it.
package struct SlotQuery: Query {
    package static let rules = QueryRules(
        tag: 7, answerTag: 10, mayAnswerFromMemory: true)

    package let asked: Slot

    package init(of asked: Slot) {
        self.asked = asked
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<SlotOwnership> {
        try view.ownership(of: self.asked).map { .found($0) } ?? .absent
    }
}

extension SlotQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.asked.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try Slot(rawValue: reader.read()))
    }
}
