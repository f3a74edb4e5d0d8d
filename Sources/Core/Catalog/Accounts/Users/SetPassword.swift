import OrderedStorage
import Primitives
import Wire

/// A command that sets a password. A leader refuses it for a user who may not have one, because the
/// setting that turns passwords off is in another group.
public protocol PasswordCommand: Command {
    var name: UserName { get }
}

/// Sets a user's password, and revokes their sessions and access keys. Users may change their own
/// password shortly after entering the old one.
@Wire public struct SetPassword: PasswordCommand, DelegatedCommand {
    public static let rules = CommandRules(
        tag: 49, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let password: PasswordRecord
    @Label("of") public let name: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case passwordSet = 50
        case noSuchUser = 51
        case hasIdentity = 135
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isRecentlyAuthenticated(as: self.name)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isRemoved else {
            return .noSuchUser
        }
        guard user.mayHavePassword else { return .hasIdentity }
        guard user.password != self.password else { return .passwordSet }
        user.replacePassword(with: self.password)
        try entry.set(user)
        try entry.outbox.report(.passwordChanged, to: user)
        return .passwordSet
    }
}
