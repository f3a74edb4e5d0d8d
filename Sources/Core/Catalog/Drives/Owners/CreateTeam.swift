import OrderedStorage
import Primitives
import Wire

/// Creates a team and its first drive.
@Wire public struct CreateTeam: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 58, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") public let name: UserName
    /// The drive's encryption key, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) public let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    public let quotaBytes: UInt64?

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case teamCreated = 36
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
                ? .teamCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        try entry.set(Team(name: self.name, created: entry.now))
        try entry.createDrive(
            self.name.drive, of: self.name, wrappedKey: self.wrappedKey,
            quotaBytes: self.quotaBytes)
        return .teamCreated
    }
}
