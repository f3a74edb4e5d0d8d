import OrderedStorage
import Primitives
import Wire

/// Creates a user and their drive.
@Wire package struct CreateUser: Command {
    package static let rules = CommandRules(
        tag: 48, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    package let name: UserName
    package let isAdministrator: Bool
    /// The initial password, or `nil` if the user will be invited.
    package let password: PasswordRecord?
    /// The drive's encryption key, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) package let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    package private(set) var quotaBytes: UInt64?

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case userCreated = 48
        /// The name belongs to a user, team, drive or bucket.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.name.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.name.drive) {
            // The key is random, so a match identifies a retry.
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .userCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        var user = User(
            name: self.name, created: entry.now, isAdministrator: self.isAdministrator)
        user.password = self.password
        try entry.set(user)
        try DriveTree.create(
            self.name.drive, of: self.name, wrappedKey: self.wrappedKey,
            quotaBytes: self.quotaBytes, in: entry)
        return .userCreated
    }
}
