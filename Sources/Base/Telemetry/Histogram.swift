import Primitives
import Synchronization

/// A histogram of durations, with a bucket for each power of two of microseconds.
public final class Histogram: Sendable {
    /// The counts at one instant.
    public struct Snapshot: Sendable {
        /// The number of values by their length in bits.
        fileprivate var buckets = [UInt64](repeating: 0, count: UInt64.bitWidth + 1)
        /// The sum of the recorded values. It wraps after half a million years.
        public fileprivate(set) var sumMicroseconds: UInt64 = 0

        public var count: UInt64 { self.buckets.reduce(0, +) }

        /// Returns the number of recorded values below 2^`exponent` microseconds.
        public func count(belowPowerOfTwo exponent: Int) -> UInt64 {
            self.buckets[...exponent].reduce(0, +)
        }
    }

    private let state = Mutex(Snapshot())

    public init() {}

    /// Records a duration, rounded down to microseconds. A negative duration counts as zero.
    public func record(_ span: Duration) {
        let microseconds = UInt64(max(0, span.wholeNanoseconds / 1_000))
        self.state.withLock {
            $0.buckets[UInt64.bitWidth - microseconds.leadingZeroBitCount] += 1
            $0.sumMicroseconds &+= microseconds
        }
    }

    public var snapshot: Snapshot { self.state.withLock { $0 } }
}
