import OrderedStorage
import Primitives
import Wire

/// Enables or disables two-factor authentication. Users may do this for themselves shortly after
/// signing in. Administrators can only disable it, for a user who has lost their authenticator.
@Wire public struct SetTwoFactor: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 57, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let factor: TwoFactor?
    @Label("of") public let user: UserName

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case twoFactorSet = 35
        case noSuchUser = 51
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.user.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isRecentlyAuthenticated(as: self.user) || self.factor == nil && proof.isAdministrator
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let user = try entry.view.users.user(self.user) else { return .noSuchUser }
        if let factor {
            let refusal: Outcome? = try entry.secrets.refusal(of: factor.wrappedSecret)
            if let refusal { return refusal }
        }
        if try entry.view.users.twoFactor(of: self.user) != self.factor {
            try entry.outbox.report(
                self.factor == nil ? .twoFactorDisabled : .twoFactorEnabled, to: user)
        }
        try entry.set(self.factor, of: self.user)
        entry.wakeClients(of: self.user)
        // If the policy requires a factor, its removal ends the access of the user's sessions.
        entry.invalidateAccess(to: self.user.drive)
        return .twoFactorSet
    }
}
