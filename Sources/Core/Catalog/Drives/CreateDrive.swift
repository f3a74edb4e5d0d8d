import OrderedStorage
import Primitives
import Wire

/// Creates an additional drive for a team.
@Wire package struct CreateDrive: Command {
    package static let rules = CommandRules(
        tag: 78, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") package let drive: BucketName
    @Label("of") package let team: UserName
    /// The drive's encryption key, wrapped with the master key.
    @Limit(CatalogLimits.wrappedBytes) package let wrappedKey: [UInt8]
    /// The drive's quota in bytes, or `nil` if it is unlimited.
    package let quotaBytes: UInt64?

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case driveCreated = 88
        /// The name belongs to a user, team, drive or bucket.
        case nameTaken = 49
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.drive.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let bucket = try entry.anyBucket(self.drive) {
            return bucket.isDrive && bucket.wrappedKey == self.wrappedKey
                ? .driveCreated : .nameTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        try DriveTree.create(
            self.drive, of: self.team, wrappedKey: self.wrappedKey, quotaBytes: self.quotaBytes,
            in: entry)
        return .driveCreated
    }
}

/// Transfers a drive to another user or team, or deletes it with all its contents.
@Wire package struct TransferDrive: Command {
    package static let rules = CommandRules(
        tag: 79, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") package let drive: BucketName
    @Label("from") package let owner: UserName
    /// The new owner, or `nil` to delete the drive.
    @Label("to") package let newOwner: UserName?

    package enum Outcome: UInt8, CommandOutcome {
        case driveTransferred = 89
        /// The drive doesn't exist or has a different owner.
        case noSuchDrive = 93
    }

    package var slot: Slot? { self.drive.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive else {
            return .noSuchDrive
        }
        if bucket.owner == self.newOwner?.owner { return .driveTransferred }
        guard bucket.owner == self.owner.owner else { return .noSuchDrive }
        try entry.handOver(self.drive, from: self.owner, to: self.newOwner)
        return .driveTransferred
    }
}
