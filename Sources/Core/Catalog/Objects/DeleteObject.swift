import OrderedStorage
import Primitives
import Wire

/// Deletes an object's current version or, in a versioned bucket, hides it with a delete marker.
@Wire public struct DeleteObject: Command {
    public static let rules = CommandRules(tag: 7, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    public let key: ObjectKey
    public private(set) var precondition: ObjectPrecondition = .none

    @Wire public enum Outcome: CommandOutcome, ConditionalOutcome {
        /// `existed` is false if there was nothing to delete.
        @Tag(26) case objectDeleted(existed: Bool)
        /// A delete marker with this version was created.
        @Tag(114) case objectHidden(by: VersionID)
        @Tag(21) case noSuchBucket
        @Tag(23) case preconditionFailed
        @Tag(24) case noSuchKey
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        let current = try entry.view.head(self.key, in: self.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        if current != nil {
            entry.delete(Tables.heads[self.bucket, self.key.utf8])
            entry.invalidate(.object(self.bucket, self.key))
        }
        try entry.objects.supersede(current, of: self.key, in: bucket)
        guard bucket.versioning != .never else { return .objectDeleted(existed: current != nil) }
        // Amazon S3 writes a delete marker even if there was no object. Deleting is never refused,
        // so a full bucket omits such a marker.
        let usage = try entry.view.usage(of: bucket.name, ownedBy: bucket.owner)
        if current == nil, usage.items >= usage.maxItems {
            // With versioning suspended, the marker that hid an old version may just have gone.
            switch try entry.view.latestOlderVersion(of: self.key, in: bucket.name) {
            case nil, .deleteMarker: return .objectDeleted(existed: false)
            case .object: break
            }
        }
        try entry.quotas.addUsage(0, items: 1, to: bucket.name, mayExceed: true)
        let marker = entry.version(in: bucket)
        entry.objects.keep(.deleteMarker(marker, at: entry.now), of: self.key, in: bucket.name)
        return .objectHidden(by: marker)
    }
}
