package import OrderedStorage
package import Primitives
internal import Wire

/// Notes that a session is in use, once in `CatalogLimits.sessionUseInterval` at most.
package struct TouchPersonSession: Command {
    package static let rules = CommandRules(
        tag: 56, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let person: PersonName
    package let token: SessionToken

    package init(_ token: SessionToken, of person: PersonName) {
        self.person = person
        self.token = token
    }

    package enum Outcome: UInt8, CommandOutcome {
        case sessionTouched = 34
        case noSuchSession = 56
    }

    package var slot: Slot? { self.person.slot }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        let key = CatalogKeys.personSession(self.token, of: self.person.slot)
        guard
            var session = try entry.view.row(CatalogFamilies.rows, key, as: PersonSession.self),
            session.person == self.person
        else { return .noSuchSession }
        session.lastUsed = entry.now
        try entry.slotRows.set(PersonSessionRows.self, key, to: session.encoded)
        return .sessionTouched
    }
}

extension TouchPersonSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.write(self.token)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let person = try PersonName(from: &reader)
        self.init(try SessionToken(from: &reader), of: person)
    }
}
