import OrderedStorage
import Primitives
import Wire

enum UserRows: SlotRowKind {
    static let section: UInt8 = 22
    static let firstByte: CatalogKeys.Kind? = .user
}

/// The sessions of users, by token hash.
enum UserSessionRows: SlotRowKind {
    static let section: UInt8 = 23
    static let firstByte: CatalogKeys.Kind? = .userSession
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let session = try UserSession(decoding: value)
        try self.check(key, is: CatalogKeys.userSession(session.token, of: session.user.slot))
        return IndexEntries(keys: [CatalogKeys.session(session.token, of: session.user)])
    }

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        let session = try UserSession(decoding: value)
        let used = session.lastUsed ?? session.created
        return Lifespan(start: used, end: session.expires, stamp: max(used, session.authenticated))
    }

    /// Cuts the session to its lifetime. Its sign-in must not become recent when that date comes.
    static func restamp(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError) {
        var session: UserSession = try CatalogView.decode(value, of: self.family, key)
        if session.lastUsed ?? session.created > entry.now { session.use(at: entry.now) }
        if session.authenticated > entry.now { session.authenticated = Timestamp(milliseconds: 0) }
        try entry.slotRows.set(Self.self, key, to: session.encoded)
    }
}

extension CatalogKeys {
    static let users: [UInt8] = [Kind.user.rawValue]

    static func user(_ name: UserName) -> [UInt8] {
        Self.key(.user) {
            $0.write(name.slot.rawValue)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func userSession(_ token: TokenHash, of slot: Slot) -> [UInt8] {
        Self.key(.userSession) {
            $0.write(slot.rawValue)
            $0.writeRaw(token.sha256)
        }
    }

    static func sessions(of user: UserName) -> [UInt8] {
        Self.key(.sessionOfUser) { $0.write(bucketPrefix: user.drive) }
    }

    static func session(_ token: TokenHash, of user: UserName) -> [UInt8] {
        Self.sessions(of: user) + token.sha256
    }

    static let twoFactors: [UInt8] = [Kind.twoFactor.rawValue]

    static func twoFactor(of user: UserName) -> [UInt8] {
        Self.key(.twoFactor) {
            $0.write(user.slot.rawValue)
            $0.writeRaw(user.text.utf8)
        }
    }

    /// Decodes the user from the key of a two-factor row.
    package static func user(ofTwoFactor key: [UInt8]) throws(FormatError) -> UserName {
        guard let user = UserName(String(decoding: key.dropFirst(3), as: UTF8.self)) else {
            throw .invalid(field: "user", offset: 3)
        }
        return user
    }

    static let teams: [UInt8] = [Kind.team.rawValue]

    static func team(_ name: UserName) -> [UInt8] {
        Self.key(.team) {
            $0.write(name.slot.rawValue)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func jobs(of user: UserName) -> [UInt8] {
        Self.key(.driveJob) { $0.write(bucketPrefix: user.drive) }
    }

    static func job(_ id: UInt64, of user: UserName) -> [UInt8] {
        Self.key(.driveJob) {
            $0.write(bucketPrefix: user.drive)
            $0.write(id)
        }
    }
}
