import Primitives
import Testing

@Suite struct TokenBucketTests {
    private let start = Instant(nanoseconds: 1_000_000_000)

    @Test func `borrowers wait in turn, and idle time saves up only the capacity`() {
        var bucket = TokenBucket(capacity: .milliseconds(100))
        let times = [self.start, self.start, self.start + .seconds(60)]
        let waits = times.map { bucket.take(1_024, perSecond: 1_024, at: $0) }
        #expect(waits == [.milliseconds(900), .milliseconds(1_900), .milliseconds(900)])
    }

    @Test func `a new bucket is full even if the clock has just started`() {
        var bucket = TokenBucket(capacity: .seconds(20))
        let waits = [20, 1].map { bucket.take($0, perSecond: 1, at: self.start) }
        #expect(waits == [.zero, .seconds(1)])
    }

    @Test func `a bucket that begins empty repays each debt at its own rate, and then fills`() {
        var bucket = TokenBucket(capacity: .seconds(5), emptyAt: self.start)
        bucket.take(100, perSecond: 100, at: self.start)
        bucket.take(100, perSecond: 50, at: self.start)
        #expect(bucket.repaidAt == self.start + .seconds(3))
        #expect(!bucket.isFull(at: self.start + .seconds(7)))
        #expect(bucket.isFull(at: self.start + .seconds(8)))
    }
}
