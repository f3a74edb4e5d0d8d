import OrderedStorage
import Primitives
import Wire

/// Updates an account. Users may change their own profile, and administrators anything. Disabling a
/// user suspends all their credentials.
package struct ChangeUser: Command {
    package static let rules = CommandRules(
        tag: 50, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let name: UserName
    package let changes: UserChanges

    package init(_ name: UserName, _ changes: UserChanges) {
        self.name = name
        self.changes = changes
    }

    package enum Outcome: UInt8, CommandOutcome {
        case userChanged = 52
        case noSuchUser = 51
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isAdministrator
            || !self.changes.affectsPermissions && proof.isUser(self.name.owner)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isRemoved else {
            return .noSuchUser
        }
        let before = user
        self.changes.apply(to: &user)
        if user != before { try entry.set(user) }
        return .userChanged
    }
}

/// New settings for an account. A `nil` property leaves its setting unchanged.
package struct UserChanges: Equatable, Sendable {
    package var isAdministrator: Bool?
    package var isDisabled: Bool?
    package var mayCreateBuckets: Bool?
    package var displayName: String?
    package var email: String?
    /// Whether an administrator vouches for `email`.
    package var confirmsEmail = false

    package init() {}

    package func apply(to user: inout User) {
        user.isAdministrator = self.isAdministrator ?? user.isAdministrator
        user.isDisabled = self.isDisabled ?? user.isDisabled
        user.mayCreateBuckets = self.mayCreateBuckets ?? user.mayCreateBuckets
        user.displayName = self.displayName ?? user.displayName
        guard let email else { return }
        let address = EmailAddress(email)
        user.isEmailConfirmed =
            address != nil && (self.confirmsEmail || address == user.confirmedEmail)
        user.email = email
    }

    /// Whether the changes go beyond the display name and email address.
    var affectsPermissions: Bool {
        self.isAdministrator != nil || self.isDisabled != nil || self.mayCreateBuckets != nil
            || self.confirmsEmail
    }
}

extension OpenEntry {
    func set(_ user: User) throws(StoreError) {
        try self.slotRows.set(
            UserRows.self, CatalogKeys.user(user.name), to: user.encoded)
        self.wakeClients(of: user.name)
        self.invalidateAccess(to: user.name.drive)
    }

    /// Wakes a user's long polls and WebSockets, which then check their credentials again.
    func wakeClients(of user: UserName) { self.invalidate(.drive(user.drive)) }
}

extension ChangeUser: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.changes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try UserName(from: &reader)
        self.init(name, try UserChanges(from: &reader))
    }
}

extension UserChanges: WireMessage {
    /// Marks `confirmsEmail`. It precedes the optional last field, a Boolean, which can't be 2.
    private static let confirmationTag: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.isAdministrator) { $0.write($1) }
        writer.writeOptional(self.isDisabled) { $0.write($1) }
        writer.writeOptional(self.displayName) { $0.writeString($1) }
        writer.writeOptional(self.email) { $0.writeString($1) }
        if self.confirmsEmail { writer.write(Self.confirmationTag) }
        if let mayCreateBuckets { writer.write(mayCreateBuckets) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        func flag(_ reader: inout ByteReader) throws(FormatError) -> Bool { try reader.readBool() }
        func label(_ reader: inout ByteReader) throws(FormatError) -> String {
            try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes)
        }
        self.isAdministrator = try reader.readOptional(flag)
        self.isDisabled = try reader.readOptional(flag)
        self.displayName = try reader.readOptional(label)
        self.email = try reader.readOptional(label)
        var ahead = reader
        if ahead.remaining > 0, try ahead.read(UInt8.self) == Self.confirmationTag {
            self.confirmsEmail = true
            reader = ahead
        }
        if reader.remaining > 0 { self.mayCreateBuckets = try reader.readBool() }
    }
}
