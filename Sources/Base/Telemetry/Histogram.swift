import Primitives
import Synchronization

/// A histogram of durations in log-linear buckets of microseconds, as in Gil Tene's HdrHistogram.
/// Its size is fixed, and percentiles are accurate to 1/16 at every scale.
public final class Histogram: Sendable {
    private let state = Mutex(HistogramSnapshot())

    public init() {}

    /// Records a duration, rounded down to microseconds. A negative duration counts as zero.
    public func record(_ span: Duration) {
        self.record(microseconds: UInt64(max(0, span.wholeNanoseconds / 1_000)))
    }

    public func record(microseconds: UInt64) {
        self.state.withLock { $0.record(microseconds: microseconds) }
    }

    /// A consistent copy of the current counts.
    public var snapshot: HistogramSnapshot { self.state.withLock { $0 } }
}

/// The counts of a histogram at one instant.
public struct HistogramSnapshot: Sendable, Equatable {
    /// The number of buckets per power of two. Smaller values than this have a bucket each.
    private static let splits = 16
    private static let splitBits = 4
    /// Values of 2^40 microseconds (twelve days) and more share the last bucket.
    private static let largestExponent = 39
    private static let bucketCount = (Self.largestExponent - Self.splitBits + 2) * Self.splits

    private var buckets = [UInt64](repeating: 0, count: Self.bucketCount)
    /// The number of recorded values.
    public private(set) var count: UInt64 = 0
    /// The sum of the recorded values. It wraps after half a million years.
    public private(set) var sumMicroseconds: UInt64 = 0
    /// The exact largest recorded value.
    public private(set) var maxMicroseconds: UInt64 = 0

    public init() {}

    public mutating func record(microseconds: UInt64) {
        self.buckets[Self.bucket(of: microseconds)] += 1
        self.count += 1
        self.sumMicroseconds &+= microseconds
        self.maxMicroseconds = max(self.maxMicroseconds, microseconds)
    }

    /// Adds the counts of another histogram.
    public mutating func merge(_ other: HistogramSnapshot) {
        for bucket in 0..<Self.bucketCount { self.buckets[bucket] += other.buckets[bucket] }
        self.count += other.count
        self.sumMicroseconds &+= other.sumMicroseconds
        self.maxMicroseconds = max(self.maxMicroseconds, other.maxMicroseconds)
    }

    /// Returns a percentile in microseconds, or `nil` if the histogram is empty. The result is
    /// rounded up by at most 1/16 and never exceeds the maximum.
    ///
    /// - Parameter fraction: From 0 to 1. For example, 0.99 is the 99th percentile.
    public func percentile(_ fraction: Double) -> UInt64? {
        guard self.count > 0 else { return nil }
        let wanted = max(1, (min(max(fraction, 0), 1) * Double(self.count)).rounded(.up))
        var seen: UInt64 = 0
        for bucket in 0..<Self.bucketCount {
            seen += self.buckets[bucket]
            if Double(seen) >= wanted, bucket < Self.bucketCount - 1 {
                return min(Self.highest(in: bucket), self.maxMicroseconds)
            }
        }
        return self.maxMicroseconds
    }

    /// Returns the number of recorded values below 2^`exponent` microseconds.
    public func count(belowPowerOfTwo exponent: Int) -> UInt64 {
        guard exponent <= Self.largestExponent else { return self.count }
        return self.buckets[..<Self.bucket(of: 1 << UInt64(exponent))].reduce(0, +)
    }

    private static func bucket(of value: UInt64) -> Int {
        if value < UInt64(Self.splits) { return Int(value) }
        let exponent = 63 - value.leadingZeroBitCount
        guard exponent <= Self.largestExponent else { return Self.bucketCount - 1 }
        let shift = exponent - Self.splitBits
        return shift * Self.splits + Int(value >> UInt64(shift))
    }

    private static func highest(in bucket: Int) -> UInt64 {
        if bucket < 2 * Self.splits { return UInt64(bucket) }
        let shift = bucket / Self.splits - 1
        let first = UInt64(bucket - shift * Self.splits) << UInt64(shift)
        return first + (1 << UInt64(shift)) - 1
    }
}
