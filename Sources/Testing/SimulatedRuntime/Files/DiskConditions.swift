/// The latency, throughput and error rates of a simulated disk. Probabilities are in 0...1.
package struct DiskConditions: Sendable, Equatable {
    /// The fixed latency of a read or write, drawn for each operation.
    package var accessTime: ClosedRange<Duration> = .microseconds(5)...(.microseconds(40))
    /// The fixed latency of a sync.
    package var syncTime: ClosedRange<Duration> = .microseconds(100)...(.milliseconds(2))
    package var bytesPerSecond = 1_000_000_000
    /// The time to move the head of a disk that has one. Such a disk serves one read or sync at a
    /// time, and its writes only reach the page cache.
    package var seekTime: Duration?
    /// The time that blocking work waits for a pool thread.
    package var queueingDelay: ClosedRange<Duration> = .microseconds(5)...(.microseconds(200))
    /// A factor on all latencies: 1 for a healthy disk, 10 to 100 for a slow one.
    package var slowdown = 1.0
    /// Whether the file system can preallocate and punch holes.
    package var hasFallocate = true

    private var errorProbabilities: [DiskError: Double] = [:]
    /// The probability that `OrderedStore.getIfCached` misses.
    package var uncachedLookupProbability = 0.2
    /// The probability that `File.readCached` misses.
    package var evictionProbability = 0.02

    package init() {}

    package static var hardDisk: Self {
        var disk = Self()
        (disk.seekTime, disk.bytesPerSecond) = (.milliseconds(8), 200_000_000)
        return disk
    }

    /// The probability that a read or write suffers an error.
    package subscript(_ error: DiskError) -> Double {
        get { self.errorProbabilities[error] ?? 0 }
        set { self.errorProbabilities[error] = newValue }
    }
}
