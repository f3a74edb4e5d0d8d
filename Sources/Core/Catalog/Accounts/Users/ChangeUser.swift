import OrderedStorage
import Primitives
import Wire

/// Updates an account. Users may change their own profile, and administrators anything. Disabling a
/// user suspends all their credentials.
@Wire public struct ChangeUser: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 50, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let name: UserName
    @Label("_") public let changes: UserChanges

    public enum Outcome: UInt8, CommandOutcome {
        case userChanged = 52
        case noSuchUser = 51
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        if case .confirmation(let token) = proof {
            return token.user == self.name && self.changes == UserChanges(confirming: token.address)
        }
        return proof.isAdministrator
            || !self.changes.affectsPermissions && proof.isUser(self.name.owner)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var user = try entry.view.users.user(self.name), !user.isRemoved else {
            return .noSuchUser
        }
        let before = user
        self.changes.apply(to: &user)
        if user.email != before.email {
            let isRecorded = try entry.view.clusterVersion() >= .release04
            user.emailChanged = isRecorded && !self.changes.confirmsEmail ? entry.now : nil
        } else if user.isEmailConfirmed, !before.isEmailConfirmed, before.emailChanged != nil {
            // Only now does the former address hear of it, and the new one get any mail.
            user.emailChanged = entry.now
        }
        if user != before { try entry.set(user) }
        // A confirmed address can reset the password, so the former one is told that it is
        // replaced.
        if let old = before.confirmedEmail, old != user.confirmedEmail {
            try entry.outbox.queue(.event(.addressReplaced, detail: ""), for: user, to: [old])
        }
        return .userChanged
    }
}

/// New settings for an account. A `nil` property leaves its setting unchanged.
@Wire public struct UserChanges: WireMessage, Equatable {
    public var isAdministrator: Bool?
    public var isDisabled: Bool?
    public var mayCreateBuckets: Bool?
    @Limit(CatalogLimits.userLabelBytes) public var displayName: String?
    @Limit(CatalogLimits.userLabelBytes) public var email: String?
    /// Whether an administrator vouches for `email`.
    public var confirmsEmail = false
    @Limit(MailTopic.allCases.count) public var mutedMail: [MailTopic]?

    public func apply(to user: inout User) {
        user.isAdministrator = self.isAdministrator ?? user.isAdministrator
        user.isDisabled = self.isDisabled ?? user.isDisabled
        user.mayCreateBuckets = self.mayCreateBuckets ?? user.mayCreateBuckets
        user.displayName = self.displayName ?? user.displayName
        user.mutedMail = self.mutedMail ?? user.mutedMail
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

extension UserChanges {
    /// The changes that the token from a confirmation mail allows.
    public init(confirming address: EmailAddress) {
        self.init()
        (self.email, self.confirmsEmail) = (address.text, true)
    }
}
