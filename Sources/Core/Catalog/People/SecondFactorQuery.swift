package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for a person's second factor; absent where there is none.
package struct SecondFactorQuery: Query {
    package static let rules = QueryRules(tag: 52, answerTag: 52, mayAnswerFromMemory: true)

    package let person: PersonName
    package init(of person: PersonName) { self.person = person }

    package var slot: Slot? { self.person.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<SecondFactor> {
        try view.people.secondFactor(of: self.person).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: SecondFactor) -> SecondFactor {
        answer.withoutSecrets
    }
}

extension SecondFactorQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.person) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(of: try PersonName(from: &reader))
    }
}
