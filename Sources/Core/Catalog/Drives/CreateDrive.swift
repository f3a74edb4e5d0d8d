import OrderedStorage
import Primitives
import Wire

/// Creates an additional drive for a team.
@Wire public struct CreateDrive: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 78, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") public let drive: BucketName
    @Label("of") public let team: UserName
    /// The drive's encryption key, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) public let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    public let quotaBytes: UInt64?

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case driveCreated = 88
        /// The name belongs to a user, team, drive or bucket.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.drive.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.drive) {
            // Only a retry of this command has the same wrapped key, and it must succeed again.
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .driveCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        try entry.createDrive(
            self.drive, of: self.team, wrappedKey: self.wrappedKey, quotaBytes: self.quotaBytes)
        return .driveCreated
    }
}

/// Transfers a drive to another user or team, or deletes it with all its contents.
@Wire public struct TransferDrive: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 79, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let drive: BucketName
    @Label("from") public let owner: UserName
    /// The new owner, or `nil` to delete the drive.
    @Label("to") public let newOwner: UserName?

    public enum Outcome: UInt8, CommandOutcome {
        case driveTransferred = 89
        /// The drive doesn't exist or has a different owner.
        case noSuchDrive = 93
    }

    public var slot: Slot? { self.drive.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive else {
            return .noSuchDrive
        }
        if bucket.owner == self.newOwner?.owner { return .driveTransferred }
        guard bucket.owner == self.owner.owner else { return .noSuchDrive }
        try entry.handOver(self.drive, from: self.owner, to: self.newOwner)
        return .driveTransferred
    }
}
