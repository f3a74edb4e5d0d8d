import OrderedStorage
import Primitives
import Wire

/// Links an identity to an existing user, which removes their password unless they are an
/// administrator.
///
/// An *identity* is the user's account at the single sign-on provider; see `LinkedIdentity`.
@Wire public struct LinkIdentity: Command {
    public static let rules = CommandRules(
        tag: 99, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    @Label("_") public let id: TokenHash
    @Label("to") public let name: UserName
    /// The user's recently authenticated session, or their invitation.
    public let proof: TokenHash
    public let origin: RequestOrigin

    public enum Outcome: UInt8, CommandOutcome {
        case userChanged = 52
        /// The proof is invalid, or the user has another identity.
        case signInRefused = 54
    }

    public var slot: Slot? { self.name.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isDisabled else {
            return .signInRefused
        }
        if let linked = user.identity {
            return linked.id == self.id ? .userChanged : .signInRefused
        }
        let session = try entry.view.users.session(self.proof, in: self.name.slot, at: entry.now)
        let isRecent = session?.session.isRecentlyAuthenticated(at: entry.now) == true
        let isInvited = try user.isInvited(by: self.proof, at: entry.now, in: entry.view)
        guard isInvited || isRecent && session?.user.name == self.name else {
            return .signInRefused
        }
        user.identity = LinkedIdentity(
            id: self.id, signedIn: entry.now, groupsConfirmed: entry.now,
            keepsPassword: user.isAdministrator && user.password != nil)
        user.invitation = nil
        try entry.set(user)
        // Storing the user has removed the password. This removes two-factor authentication too.
        if !user.mayHavePassword { try entry.set(nil, of: self.name) }
        try entry.audit(.identityLinked, of: self.name, from: self.origin)
        entry.notify(self.name, .identityLinked)
        return .userChanged
    }
}

/// Removes a user's identity and its mapped rights, so that they can be invited again. It revokes
/// their sessions and access keys, which the provider would no longer control.
@Wire public struct UnlinkIdentity: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 100, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("of") public let name: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case userChanged = 52
        case noSuchUser = 51
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isRemoved else {
            return .noSuchUser
        }
        guard user.identity != nil else { return .userChanged }
        user.sessionEpoch += 1
        user.keyEpoch += 1
        // Otherwise a suspended user's links would work again.
        user.isDisabled = !user.isActive
        user.map(MappedRights())
        user.identity = nil
        try entry.set(user)
        return .userChanged
    }
}
