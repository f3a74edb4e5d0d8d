internal import OrderedStorage
internal import Primitives
internal import Wire

enum PersonRows: SlotRowKind {
    static let section: UInt8 = 22
    static let firstByte: CatalogKeys.Kind? = .person
}

/// The sessions of people, by the hashes of their tokens.
enum PersonSessionRows: SlotRowKind {
    static let section: UInt8 = 23
    static let firstByte: CatalogKeys.Kind? = .personSession
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatFault) -> SlotRowTraces {
        let session = try PersonSession(decoding: value)
        try self.check(key, is: CatalogKeys.personSession(session.token, of: session.person.slot))
        return SlotRowTraces(index: [CatalogKeys.session(session.token, of: session.person)])
    }

    static func end(of value: [UInt8]) throws(FormatFault) -> Timestamp? {
        try PersonSession(decoding: value).ends
    }
}

extension CatalogKeys {
    static let people: [UInt8] = [Kind.person.rawValue]

    static func person(_ name: PersonName) -> [UInt8] {
        Self.key(.person) {
            $0.write(name.slot.rawValue)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func personSession(_ token: SessionToken, of slot: Slot) -> [UInt8] {
        Self.key(.personSession) {
            $0.write(slot.rawValue)
            $0.writeRaw(token.sha256)
        }
    }

    static func sessions(of person: PersonName) -> [UInt8] {
        Self.key(.sessionOfPerson) { $0.write(membersOf: person.drive) }
    }

    static func session(_ token: SessionToken, of person: PersonName) -> [UInt8] {
        Self.sessions(of: person) + token.sha256
    }

    static let secondFactors: [UInt8] = [Kind.secondFactor.rawValue]

    static func secondFactor(of person: PersonName) -> [UInt8] {
        Self.key(.secondFactor) {
            $0.write(person.slot.rawValue)
            $0.writeRaw(person.text.utf8)
        }
    }

    /// The person in a key that `secondFactor` made.
    static func person(ofSecondFactor key: [UInt8]) throws(FormatFault) -> PersonName {
        guard let person = PersonName(String(decoding: key.dropFirst(3), as: UTF8.self)) else {
            throw .invalid(field: "person", offset: 3)
        }
        return person
    }

    static let teams: [UInt8] = [Kind.team.rawValue]

    static func team(_ name: PersonName) -> [UInt8] {
        Self.key(.team) {
            $0.write(name.slot.rawValue)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func jobs(of person: PersonName) -> [UInt8] {
        Self.key(.driveJob) { $0.write(membersOf: person.drive) }
    }

    static func job(_ id: UInt64, of person: PersonName) -> [UInt8] {
        Self.key(.driveJob) {
            $0.write(membersOf: person.drive)
            $0.write(id)
        }
    }
}
