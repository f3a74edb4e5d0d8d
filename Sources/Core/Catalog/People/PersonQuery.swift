package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for a person. Edges receive everything but the proof of the password: its salt and cost, by which
/// they do the costly part of checking one.
package struct PersonQuery: Query {
    package static let rules = QueryRules(tag: 48, answerTag: 48, mayAnswerFromMemory: true)

    package let name: PersonName
    package init(_ name: PersonName) { self.name = name }

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<Person> {
        try view.people.person(self.name).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: Person) -> Person {
        var person = answer
        person.invitation = nil
        person.password = person.password.map {
            PasswordRecord(
                salt: $0.salt, costBits: $0.costBits, sha256: Array(repeating: 0, count: 32))
        }
        return person
    }
}

extension PersonQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(try PersonName(from: &reader))
    }
}
