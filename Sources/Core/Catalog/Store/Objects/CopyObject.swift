import OrderedStorage
import Primitives
import Wire

/// Copies an object within its bucket by sharing its manifest. No data is moved.
@Wire public struct CopyObject: Command {
    public static let rules = CommandRules(
        tag: 16, scope: .dataGroups, proposer: .edge, grows: true)

    public let bucket: BucketName
    public let source: ObjectKey
    /// The source version against which the edge checked the client's conditions. If it no longer
    /// exists, the command is refused with `.sourceChanged`.
    public let version: VersionID
    public let key: ObjectKey
    /// The new object's attributes, or `nil` to copy the source's.
    public private(set) var attributes: ObjectAttributes?
    public private(set) var precondition: ObjectPrecondition = .none
    /// The new object's tags, ACL and lock, which it never inherits.
    public private(set) var controls = ObjectControls()

    @Wire public enum Outcome: CommandOutcome, ConditionalOutcome {
        @Tag(22) case stored(VersionID, at: Timestamp)
        @Tag(21) case noSuchBucket
        @Tag(112) case bucketRefused(BucketRefusal)
        @Tag(238) case tooManyFiles
        @Tag(237) case quotaExceeded
        /// The source version no longer exists.
        @Tag(25) case sourceChanged
        @Tag(23) case preconditionFailed
        @Tag(24) case noSuchKey
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        guard
            let source = try entry.view.object(self.source, in: self.bucket, version: self.version)
        else { return .sourceChanged }
        let current = try entry.view.head(self.key, in: self.bucket)
        if let refusal: Outcome = self.precondition.refusal(for: current) { return refusal }
        guard try entry.objects.hasQuota(for: source.size, replacing: current, in: bucket) else {
            return .quotaExceeded
        }

        try entry.manifests.retain(source.manifest, in: self.bucket)
        // This must follow `retain`, or copying an object onto itself would drop its manifest's
        // last reference.
        try entry.objects.supersede(current, of: self.key, in: bucket)

        var head = source.copied(as: entry.version(in: bucket), at: entry.now, self.attributes)
        head.attributes.controls = self.controls
        try entry.objects.makeCurrent(head, of: self.key, in: bucket)
        try entry.objects.queueEvent(.copy, head, of: self.key, in: bucket)
        return .stored(head.version, at: head.modified)
    }
}
