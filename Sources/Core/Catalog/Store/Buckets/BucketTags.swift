import OrderedStorage
import Primitives
import Wire

/// A bucket's tags as the S3 API encodes them. They have their own row, because every request reads
/// the bucket's row, and none depends on them.
@Wire struct BucketTags: WireMessage {
    @Label("_") @Limit(CatalogLimits.bucketTagsBytes) let bytes: [UInt8]
}

/// Sets a bucket's tags, or removes them for `nil`.
@Wire public struct SetBucketTags: Command {
    public static let rules = CommandRules(tag: 116, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    @Limit(CatalogLimits.bucketTagsBytes) public let value: [UInt8]?

    public enum Outcome: UInt8, CommandOutcome {
        case bucketTagsSet = 117
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.bucket.slot }
    public var grows: Bool { self.value != nil }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket) != nil else { return .noSuchBucket }
        entry.put(Tables.bucketTags[self.bucket], self.value.map { BucketTags($0) })
        return .bucketTagsSet
    }
}

/// Returns a bucket's tags, or `.absent` if it has none.
@Wire public struct BucketTagsQuery: Query {
    public static let rules = QueryRules(tag: 115, mayAnswerFromMemory: true)

    @Label("of") public let bucket: BucketName

    public var slot: Slot? { self.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UInt8]> {
        if let tags = try view.get(Tables.bucketTags[self.bucket]) { return .found(tags.bytes) }
        return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
    }
}
