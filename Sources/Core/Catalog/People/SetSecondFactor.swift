package import OrderedStorage
package import Primitives
internal import Wire

/// Gives a person a second factor, or takes it away. People may do this for themselves right after they have signed in;
/// operators can only take it away, for somebody who has lost it.
package struct SetSecondFactor: Command {
    package static let rules = CommandRules(
        tag: 57, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let person: PersonName
    package let factor: SecondFactor?

    package init(_ factor: SecondFactor?, of person: PersonName) {
        self.person = person
        self.factor = factor
    }

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case secondFactorSet = 35
        case noSuchPerson = 51
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.person.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool {
        proof.isFresh(of: self.person) || self.factor == nil && proof.isOfAdministrator
    }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard try entry.view.people.person(self.person) != nil else { return .noSuchPerson }
        if let factor {
            let refusal: Outcome? = try entry.secrets.refusal(of: factor.wrappedSecret)
            if let refusal { return refusal }
        }
        try entry.set(self.factor, of: self.person)
        entry.wakeClients(of: self.person)
        return .secondFactorSet
    }
}

extension SetSecondFactor: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.writeOptionalMessage(self.factor)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let person = try PersonName(from: &reader)
        self.init(try reader.readOptionalMessage(), of: person)
    }
}
