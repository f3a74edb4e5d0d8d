package import OrderedStorage
package import Primitives
internal import Wire

/// Changes an account. Disabling a user suspends all their credentials. People may change how others see them, and
/// administrators everything.
package struct ChangePerson: Command {
    package static let rules = CommandRules(
        tag: 50, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let name: PersonName
    package let changes: PersonChanges

    package init(_ name: PersonName, _ changes: PersonChanges) {
        self.name = name
        self.changes = changes
    }

    package enum Outcome: UInt8, CommandOutcome {
        case personChanged = 52
        case noSuchPerson = 51
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool {
        proof.isOfAdministrator
            || !self.changes.haveRights && proof.isOf(self.name.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard var person = try entry.view.people.person(self.name), !person.isRemoved else {
            return .noSuchPerson
        }
        let before = person
        person.isAdministrator = self.changes.isAdministrator ?? person.isAdministrator
        person.isDisabled = self.changes.isDisabled ?? person.isDisabled
        person.mayCreateBuckets = self.changes.mayCreateBuckets ?? person.mayCreateBuckets
        person.displayName = self.changes.displayName ?? person.displayName
        person.email = self.changes.email ?? person.email
        if person != before { try entry.set(person) }
        return .personChanged
    }
}

/// New values; nil leaves the old one.
package struct PersonChanges: Equatable, Sendable {
    package var isAdministrator: Bool?
    package var isDisabled: Bool?
    package var mayCreateBuckets: Bool?
    package var displayName: String?
    package var email: String?

    package init() {}

    /// Whether they say more than how others see the person.
    var haveRights: Bool {
        self.isAdministrator != nil || self.isDisabled != nil || self.mayCreateBuckets != nil
    }
}

extension OpenEntry {
    func set(_ person: Person) throws(StoreFault) {
        try self.slotRows.set(
            PersonRows.self, CatalogKeys.person(person.name), to: person.encoded)
        self.wakeClients(of: person.name)
    }

    /// Wakes a user's long polls and WebSockets, which then check their credentials again.
    func wakeClients(of user: PersonName) { self.invalidate(.drive(user.drive)) }
}

extension ChangePerson: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.changes)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let name = try PersonName(from: &reader)
        self.init(name, try PersonChanges(from: &reader))
    }
}

extension PersonChanges: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.isAdministrator) { $0.write($1) }
        writer.writeOptional(self.isDisabled) { $0.write($1) }
        writer.writeOptional(self.displayName) { $0.writeString($1) }
        writer.writeOptional(self.email) { $0.writeString($1) }
        if let mayCreateBuckets { writer.write(mayCreateBuckets) }
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        func flag(_ reader: inout ByteReader) throws(FormatFault) -> Bool { try reader.readBool() }
        func label(_ reader: inout ByteReader) throws(FormatFault) -> String {
            try reader.readString(field: "label", limit: CatalogLimits.personLabelBytes)
        }
        self.isAdministrator = try reader.readOptional(flag)
        self.isDisabled = try reader.readOptional(flag)
        self.displayName = try reader.readOptional(label)
        self.email = try reader.readOptional(label)
        if reader.remaining > 0 { self.mayCreateBuckets = try reader.readBool() }
    }
}
