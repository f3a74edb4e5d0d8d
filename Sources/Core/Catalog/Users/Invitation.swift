package import OrderedStorage
package import Primitives
internal import Wire

/// Lets a user choose a password, once. An administrator passes it on as a link.
package struct Invitation: Equatable, Sendable {
    /// The hash of its secret.
    package let token: SessionToken
    package let ends: Timestamp
}

/// Invites a user to choose a password. Their old password, sessions and access keys are revoked.
package struct InviteUser: Command {
    package static let rules = CommandRules(
        tag: 53, scope: .dataGroups, proposer: .operator, mayRepeat: true)

    package let name: UserName
    package let token: SessionToken
    package let lifetimeSeconds: UInt32

    package init(_ name: UserName, token: SessionToken, lifetimeSeconds: UInt32) {
        self.name = name
        self.token = token
        self.lifetimeSeconds = lifetimeSeconds
    }

    package enum Outcome: UInt8, CommandOutcome {
        case userInvited = 62
        case noSuchUser = 51
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof.isOfAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name) else { return .noSuchUser }
        guard user.invitation?.token != self.token else { return .userInvited }
        user.replacePassword(with: nil)
        user.invitation = Invitation(
            token: self.token, ends: entry.now + .seconds(Int64(self.lifetimeSeconds)))
        try entry.set(user)
        // Whoever lost the app for codes gets in again.
        if try entry.view.users.twoFactor(of: self.name) != nil {
            try entry.set(nil, of: self.name)
        }
        return .userInvited
    }
}

/// Sets the password of a user who was invited. Only a leader that has checked the invitation's secret proposes
/// this.
package struct AcceptInvitation: Command {
    package static let rules = CommandRules(
        tag: 54, scope: .dataGroups, proposer: .leader, mayRepeat: true)

    package let name: UserName
    package let token: SessionToken
    package let password: PasswordRecord

    package init(_ token: SessionToken, of name: UserName, password: PasswordRecord) {
        self.name = name
        self.token = token
        self.password = password
    }

    package enum Outcome: UInt8, CommandOutcome {
        case passwordSet = 50
        /// It was accepted before, or its time is over, or another one took its place.
        case invitationEnded = 63
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: PersonalProof) -> Bool { proof == .secret(self.token) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isDisabled else {
            return .invitationEnded
        }
        if user.password == self.password { return .passwordSet }
        guard let invitation = user.invitation, invitation.token == self.token,
            invitation.ends > entry.now
        else { return .invitationEnded }
        user.invitation = nil
        user.password = self.password
        try entry.set(user)
        return .passwordSet
    }
}

extension Invitation: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.ends)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(token: try SessionToken(from: &reader), ends: try reader.readTimestamp())
    }
}

extension InviteUser: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.token)
        writer.write(self.lifetimeSeconds)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try UserName(from: &reader)
        self.init(
            name, token: try SessionToken(from: &reader), lifetimeSeconds: try reader.read())
    }
}

extension AcceptInvitation: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.token)
        writer.write(self.password)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try UserName(from: &reader)
        self.init(
            try SessionToken(from: &reader), of: name, password: try PasswordRecord(from: &reader))
    }
}
