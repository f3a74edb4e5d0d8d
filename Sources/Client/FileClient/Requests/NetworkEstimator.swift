import Primitives

/// How to divide a transfer into requests on the connection as it was last measured.
@Memberwise package struct TransferLimits: Equatable, Sendable {
    /// The size of a request's or response's body, from 64 KiB to 16 MiB.
    package var requestBytes: Int
    /// The number of concurrent requests, from 1 to 16.
    package var requestsInFlight: Int
}

/// Estimates the speed of the connection and of the compressor from completed work, and derives
/// whether to compress, and the `TransferLimits`. It performs no I/O.
///
/// Only the time that a body spends waiting for the network counts. Otherwise a busy edge would
/// look like a slow connection, and compression would make it busier.
package struct NetworkEstimator: Sendable {
    package enum Direction: Int, CaseIterable, Sendable {
        case upload
        case download
    }

    /// A body that is being sent or received.
    package struct Transfer: Sendable {
        fileprivate let direction: Direction
        fileprivate let began: Instant
        fileprivate let shareAtStart: Double
    }

    /// What is known about one direction.
    private struct Flow {
        var limitBytesPerSecond = Double.infinity
        var transferCount = 0
        /// The seconds that a transfer would have had the connection to itself, had it always been
        /// running and had all transfers shared it equally.
        var share = 0.0
        var shareUpdated = Instant(nanoseconds: 0)
        /// Sums over the samples, each of which has half the weight of the next.
        var bytes = 0.0
        var seconds = 0.0
        var lastSample: Instant?
        var lastExactSample: Instant?

        mutating func advance(to now: Instant) {
            self.share +=
                (now - self.shareUpdated) / .seconds(1) / Double(max(self.transferCount, 1))
            self.shareUpdated = now
        }
    }

    /// The zstd levels with their time and output size relative to level 1, on source code and
    /// prose.
    private static let levels: [(level: Int, time: Double, size: Double)] = [
        (1, 1, 1), (3, 1.4, 0.92), (6, 4.5, 0.85), (9, 7, 0.83), (15, 40, 0.8),
    ]
    /// The output size of level 1, relative to its input.
    private static let typicalRatio = 1.0 / 3
    private static let typicalCompressorSecondsPerByte = 1 / 300e6
    /// The assumed speed without a measurement: 100 Mbit/s. Compressing needlessly costs far less
    /// than not compressing on a slow connection.
    private static let assumedBytesPerSecond = 12.5e6
    private static let assumedRequestBytes = 4 << 20
    /// Smaller bodies can arrive in one burst on any connection, so they count only if they were
    /// slow.
    private static let minSampleBytes: UInt64 = 128 << 10
    private static let minSlowSampleSeconds = 0.25
    /// How long measurements are valid, and how long an exact one overrules the others.
    private static let sampleLifetime: Duration = .seconds(60)
    private static let exactSampleLifetime: Duration = .seconds(10)

    private static let requestSizes = 64 << 10...16 << 20
    /// How long a request should occupy the whole connection.
    private static let requestSeconds = 1.0
    private static let requestCounts = 1...16
    /// The requests that keep a nearby edge busy. A connection's throughput falls with the
    /// round-trip time, so there is one more for each `roundTripPerRequest`.
    private static let nearbyRequests = 4
    private static let roundTripPerRequest: Duration = .milliseconds(25)
    /// The share of the connection below which a request isn't worth adding.
    private static let minBytesPerSecondPerRequest = 32_768.0
    private static let maxHalvings = 8
    /// A transfer of this size undoes one halving. Even the lowest limits allow it.
    private static let minRecoveryBytes: UInt64 = 8 << 10

    /// One element per direction.
    private var flows = [Flow(), Flow()]
    /// The time of level 1.
    private var compressorSecondsPerByte = Self.typicalCompressorSecondsPerByte
    private var minRoundTrip: Duration?
    /// How often the limits are halved because transfers have failed.
    private var halvings = 0

    /// Creates an estimator for a connection with these bandwidth limits, or `nil` for none.
    package init(maxUploadBytesPerSecond: UInt64? = nil, maxDownloadBytesPerSecond: UInt64? = nil) {
        for (index, limit) in [maxUploadBytesPerSecond, maxDownloadBytesPerSecond].enumerated() {
            if let limit { self.flows[index].limitBytesPerSecond = Double(limit) }
        }
    }

    // MARK: Measuring

    /// Records the start of a transfer, which must be passed to `ended` or `failed` once.
    package mutating func began(_ direction: Direction, at now: Instant) -> Transfer {
        self.flows[direction.rawValue].advance(to: now)
        self.flows[direction.rawValue].transferCount += 1
        return Transfer(
            direction: direction, began: now, shareAtStart: self.flows[direction.rawValue].share)
    }

    /// Records the end of a transfer.
    ///
    /// - Parameters:
    ///   - bytes: The size of the body on the wire.
    ///   - waited: How long it waited for the network. For an upload, that includes a round trip.
    ///   - isExact: `false` if `waited` also includes waiting for the edge.
    package mutating func ended(
        _ transfer: Transfer, bytes: UInt64, waited: Duration, isExact: Bool, at now: Instant
    ) {
        let fraction = self.remove(transfer, at: now)
        if bytes >= Self.minRecoveryBytes { self.halvings = max(self.halvings - 1, 0) }
        let latency = transfer.direction == .upload ? self.minRoundTrip ?? .zero : .zero
        let seconds = max((waited - latency) / .seconds(1), 0) * fraction
        // A request of the advised size always counts, or a low estimate could never rise again.
        let advised = UInt64(self.transferLimits(for: [transfer.direction], at: now).requestBytes)
        guard
            bytes >= min(Self.minSampleBytes, advised / 2)
                || (bytes > 0 && seconds >= Self.minSlowSampleSeconds)
        else { return }
        var flow = self.flows[transfer.direction.rawValue]
        if isExact {
            flow.lastExactSample = now
        } else if let last = flow.lastExactSample, now - last < Self.exactSampleLifetime {
            return
        }
        let weight = flow.lastSample.map { now - $0 < Self.sampleLifetime } == true ? 0.5 : 0
        flow.bytes = flow.bytes * weight + Double(bytes)
        flow.seconds = flow.seconds * weight + seconds
        flow.lastSample = now
        self.flows[transfer.direction.rawValue] = flow
    }

    /// Records that a transfer broke off. Smaller requests lose less on a connection that does
    /// that.
    package mutating func failed(_ transfer: Transfer, at now: Instant) {
        _ = self.remove(transfer, at: now)
        self.halvings = min(self.halvings + 1, Self.maxHalvings)
    }

    /// Returns the fraction of the connection that the transfer has had.
    ///
    /// Four concurrent transfers each get a quarter of the bandwidth. Unless their waiting times
    /// were scaled by that fraction, the connection would seem four times slower than it is.
    private mutating func remove(_ transfer: Transfer, at now: Instant) -> Double {
        let index = transfer.direction.rawValue
        self.flows[index].advance(to: now)
        self.flows[index].transferCount -= 1
        let elapsed = (now - transfer.began) / .seconds(1)
        return elapsed > 0 ? (self.flows[index].share - transfer.shareAtStart) / elapsed : 1
    }

    /// Records how long a small request waited for its response, which bounds the round-trip time.
    package mutating func answered(after time: Duration) {
        self.minRoundTrip = min(time, self.minRoundTrip ?? time)
    }

    /// Records how long the compressor took at a level that `level(for:at:)` returned.
    package mutating func compressed(bytes: Int, level: Int, in time: Duration) {
        guard bytes >= Self.minSampleBytes,
            let row = Self.levels.first(where: { $0.level == level })
        else { return }
        // Very repetitive content, or a thread that was suspended, says little about the next body.
        let typical = Self.typicalCompressorSecondsPerByte
        let seconds: Double = time / .seconds(1)
        let sample = min(max(seconds / Double(bytes) / row.time, typical / 2), typical * 20)
        self.compressorSecondsPerByte += (sample - self.compressorSecondsPerByte) / 4
    }

    // MARK: Advice

    /// Returns the zstd level with which a compressible body arrives soonest, or `nil` if it
    /// arrives soonest uncompressed.
    package func level(for direction: Direction, at now: Instant) -> Int? {
        let flow = self.flows[direction.rawValue]
        let rate = self.measuredBytesPerSecond(of: flow, at: now) ?? Self.assumedBytesPerSecond
        let networkSeconds = 1 / min(rate, flow.limitBytesPerSecond)
        var best: (level: Int?, seconds: Double) = (nil, networkSeconds)
        for row in Self.levels {
            // Decoding and copying take up to as long as level 1.
            let seconds =
                (row.time + 1) * self.compressorSecondsPerByte
                + row.size * Self.typicalRatio * networkSeconds
            if seconds < best.seconds { best = (row.level, seconds) }
        }
        return best.level
    }

    /// Returns the transfer limits for the slowest of `directions`.
    package func transferLimits(for directions: [Direction] = Direction.allCases, at now: Instant)
        -> TransferLimits
    {
        let flows = directions.map { self.flows[$0.rawValue] }
        let measured = flows.compactMap { self.measuredBytesPerSecond(of: $0, at: now) }.min()
        let limit = flows.map(\.limitBytesPerSecond).min() ?? .infinity
        let rate = min(measured ?? Double(Self.assumedRequestBytes) / Self.requestSeconds, limit)
        let bytes = Int(min(rate * Self.requestSeconds, Double(Self.requestSizes.upperBound)))
        let useful =
            Self.nearbyRequests + Int((self.minRoundTrip ?? .zero) / Self.roundTripPerRequest)
        let count = Int(min(rate / Self.minBytesPerSecondPerRequest, Double(useful)))
        return TransferLimits(
            requestBytes: max(bytes >> self.halvings, Self.requestSizes.lowerBound),
            requestsInFlight: min(
                max(count >> (self.halvings / 2), Self.requestCounts.lowerBound),
                Self.requestCounts.upperBound))
    }

    /// Returns the recent speed, which is infinite if nothing had to wait.
    private func measuredBytesPerSecond(of flow: Flow, at now: Instant) -> Double? {
        guard let last = flow.lastSample, now - last < Self.sampleLifetime else { return nil }
        return flow.bytes / flow.seconds
    }
}
