import Primitives

/// The default retention of a bucket with Object Lock.
@Memberwise package struct BucketLock: Sendable, Equatable {
    /// How often locks are extended in one default retention.
    private static let steps: Int64 = 4
    static let unlocked = BucketLock(days: 0, isCompliance: false)

    /// Zero if the bucket has no default retention.
    package let days: UInt32
    package let isCompliance: Bool

    var mode: String { self.isCompliance ? "COMPLIANCE" : "GOVERNANCE" }

    /// Returns the last step within the default retention, which may be the longest allowed.
    func end(from time: Timestamp) -> Timestamp? {
        guard self.days > 0 else { return nil }
        let step = Int64(self.days) * 86_400_000 / Self.steps
        return Timestamp(milliseconds: (time.milliseconds / step + Self.steps) * step)
    }
}
