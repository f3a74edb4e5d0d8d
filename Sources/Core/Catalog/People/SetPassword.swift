package import OrderedStorage
package import Primitives
internal import Wire

/// Sets the password of a person, and revokes their sessions and access keys. People may do this for themselves right after they
/// have given the old one.
package struct SetPassword: Command {
    package static let rules = CommandRules(
        tag: 49, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let name: PersonName
    package let password: PasswordRecord

    package init(_ password: PasswordRecord, of name: PersonName) {
        self.name = name
        self.password = password
    }

    package enum Outcome: UInt8, CommandOutcome {
        case passwordSet = 50
        case noSuchPerson = 51
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isFresh(of: self.name) }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard var person = try entry.view.people.person(self.name), !person.isRemoved else {
            return .noSuchPerson
        }
        guard person.password != self.password else { return .passwordSet }
        person.replacePassword(with: self.password)
        try entry.set(person)
        return .passwordSet
    }
}

extension SetPassword: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.password)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let name = try PersonName(from: &reader)
        self.init(try PasswordRecord(from: &reader), of: name)
    }
}
