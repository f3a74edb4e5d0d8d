import Primitives

/// A bucket's usage, and a summary of its settings.
@Memberwise public struct BucketDocument: APIDocument {
    public let name: String
    public let size: UInt64
    public let access: String
    public let customPolicy: Bool
    public let objectLock: String?
    public let expiry: [Expiry]
    public let otherRules: Int
    public let expiredCount: UInt64
    public let lastExpiredAt: String?

    @Memberwise public struct Expiry: APIDocument {
        public let prefix: String
        public let days: Int
    }
}

/// One page of a user's buckets.
@Memberwise public struct BucketPageDocument: PagedDocument {
    public let buckets: [BucketDocument]
    public let cursor: String?

    public var nextCursor: String? { self.cursor }
}
