import OrderedStorage
import Primitives
import Wire

/// Deletes a bounded number of an object's versions that have outlived the bucket's version
/// lifetime.
@Wire public struct ExpireVersions: Command {
    public static let rules = CommandRules(
        tag: 137, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let bucket: BucketName
    public let key: ObjectKey

    @Wire public enum Outcome: CommandOutcome {
        /// `isDone` is true once no expired versions remain.
        @Tag(116) case versionsExpired(isDone: Bool)
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let lifetime = try entry.bucket(self.bucket)?.versionLifetime else {
            return .versionsExpired(isDone: true)
        }
        let limit = CatalogLimits.versionsPerExpiry
        let expired = try entry.view.expiredVersions(
            of: self.key, in: self.bucket, by: entry.clock.date(aged: lifetime), limit: limit)
        for version in expired {
            guard entry.hasSpareRows else { return .versionsExpired(isDone: false) }
            try entry.objects.delete(version, of: self.key, in: self.bucket)
        }
        return .versionsExpired(isDone: expired.count < limit)
    }
}
