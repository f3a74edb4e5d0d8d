/// The latency, throughput and error rates of a simulated disk. Probabilities are in 0...1.
package struct DiskConditions: Sendable, Equatable {
    /// The fixed latency of a read or write, drawn for each operation.
    package var accessTime: ClosedRange<Duration> = .microseconds(5)...(.microseconds(40))
    /// The fixed latency of a sync.
    package var syncTime: ClosedRange<Duration> = .microseconds(100)...(.milliseconds(2))
    package var bytesPerSecond = 1_000_000_000
    /// The time that blocking work waits for a pool thread.
    package var queueingDelay: ClosedRange<Duration> = .microseconds(5)...(.microseconds(200))
    /// A factor on all latencies: 1 for a healthy disk, 10 to 100 for a slow one.
    package var slowdown = 1.0

    /// The probability that a sync fails with EIO. Its pages may or may not be durable, and as on
    /// Linux, a later successful sync does not write them again.
    package var syncFailureProbability = 0.0
    /// The probability that a read fails with EIO.
    package var readFailureProbability = 0.0
    /// The probability that a write fails with EIO and changes nothing.
    package var writeFailureProbability = 0.0
    /// The probability that a read returns a flipped bit although the disk is intact.
    package var bitFlipOnReadProbability = 0.0
    /// The probability that a write lands on another block of the same file.
    package var misdirectedWriteProbability = 0.0
    /// The probability that `OrderedStore.getIfCached` misses.
    package var uncachedLookupProbability = 0.2

    package init() {}
}
