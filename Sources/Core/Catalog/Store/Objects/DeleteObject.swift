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
        let marker = try entry.objects.deleteCurrent(current, of: self.key, in: bucket)
        if current != nil || marker != nil {
            try entry.objects.queueEvent(
                marker == nil ? .delete : .deleteMarker, version: marker, of: self.key, in: bucket)
        }
        // The key's latest version may have changed, and with it when a lifecycle rule applies.
        try ObjectExpiry.schedule(self.key, in: bucket, entry)
        return marker.map { .objectHidden(by: $0) } ?? .objectDeleted(existed: current != nil)
    }
}
