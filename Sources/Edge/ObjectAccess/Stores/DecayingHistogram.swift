/// A histogram of recent durations whose buckets grow by about 20%. It estimates percentiles to
/// that precision in 200 bytes, without keeping samples.
///
/// All counts are halved every time they reach `windowCount`, so recent observations weigh more.
/// (P², Jain and Chlamtac 1985, needs less memory for one percentile, but never forgets and tracks
/// only a percentile chosen in advance.)
struct DecayingHistogram: Sendable {
    /// The number of observations at which the counts are halved. The 99th percentile is then based
    /// on at least five.
    static let windowCount = 1024
    /// Four buckets per doubling, up to 2^25 µs (about 34 seconds).
    private static let classesPerDoubling = 4
    private static let doublings = 25

    private var counts = [UInt16](repeating: 0, count: Self.doublings * Self.classesPerDoubling)
    private(set) var count = 0

    mutating func observe(_ microseconds: Int) {
        self.counts[Self.bucket(of: microseconds)] += 1
        self.count += 1
        if self.count >= Self.windowCount { self.halve() }
    }

    private mutating func halve() {
        self.count = 0
        for bucket in self.counts.indices {
            self.counts[bucket] /= 2
            self.count += Int(self.counts[bucket])
        }
    }

    /// Returns the given percentile in microseconds, or `nil` if there are no observations.
    func quantile(percent: Int) -> Int? {
        guard self.count > 0 else { return nil }
        let rank = (self.count * percent + 99) / 100
        var seen = 0
        for (bucket, count) in self.counts.enumerated() {
            seen += Int(count)
            if seen >= rank { return Self.upperBound(of: bucket) }
        }
        return nil
    }

    /// Returns a value's bucket, which is determined by its leading bit and the next two.
    private static func bucket(of microseconds: Int) -> Int {
        let value = max(microseconds, 1)
        let doubling = Int.bitWidth - 1 - value.leadingZeroBitCount
        let quarter = doubling >= 2 ? (value >> (doubling - 2)) & 3 : (value << (2 - doubling)) & 3
        return min(doubling * Self.classesPerDoubling + quarter, Self.lastBucket)
    }

    private static let lastBucket = Self.doublings * Self.classesPerDoubling - 1

    private static func upperBound(of bucket: Int) -> Int {
        let (doubling, quarter) = bucket.quotientAndRemainder(dividingBy: Self.classesPerDoubling)
        return ((quarter + 5) << doubling) / 4
    }
}
