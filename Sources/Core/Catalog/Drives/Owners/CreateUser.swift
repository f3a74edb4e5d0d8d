import OrderedStorage
import Primitives
import Wire

/// Creates a user and their drive.
@Wire public struct CreateUser: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 48, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    public let name: UserName
    public let isAdministrator: Bool
    /// The initial password, or `nil` if the user will be invited.
    public let password: PasswordRecord?
    /// The drive's encryption key, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) public let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    public private(set) var quotaBytes: UInt64?
    /// The `LinkedIdentity.id` of a user who has just signed in at the identity provider.
    public private(set) var identity: TokenHash?

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case userCreated = 48
        /// The name belongs to a user, team, drive or bucket.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.name.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.name.drive) {
            // The key is random, so a match identifies a retry.
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .userCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        var user = User(name: self.name, created: entry.now, isAdministrator: self.isAdministrator)
        user.password = self.password
        user.identity = self.identity.map {
            LinkedIdentity(id: $0, signedIn: entry.now, groupsConfirmed: entry.now)
        }
        try entry.set(user)
        try entry.createDrive(
            self.name.drive, of: self.name, wrappedKey: self.wrappedKey,
            quotaBytes: self.quotaBytes)
        return .userCreated
    }
}
