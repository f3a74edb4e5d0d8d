package import OrderedStorage
package import Primitives
internal import Wire

/// Ends a session of a person.
package struct EndPersonSession: Command {
    package static let rules = CommandRules(
        tag: 52, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let person: PersonName
    package let token: SessionToken

    package init(_ token: SessionToken, of person: PersonName) {
        self.person = person
        self.token = token
    }

    package enum Outcome: UInt8, CommandOutcome {
        case sessionEnded = 55
        case noSuchSession = 56
    }

    package var slot: Slot? { self.person.slot }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        let session = try entry.view.people.sessions(of: self.person).first {
            $0.token == self.token
        }
        guard let session else { return .noSuchSession }
        try CreatePersonSession.end(session, in: entry)
        entry.wakeClients(of: self.person)
        return .sessionEnded
    }
}

extension EndPersonSession: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.write(self.token)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let person = try PersonName(from: &reader)
        self.init(try SessionToken(from: &reader), of: person)
    }
}
