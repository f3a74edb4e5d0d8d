import Primitives
import Wire

/// How the cluster's data has grown in the last week of a node's uptime.
///
/// It keeps differences, each measured by one process with its monotonic clock. So neither the date
/// nor what happened while the node was down can distort the rate.
public struct GrowthHistory: Sendable {
    private static let minStep: Duration = .seconds(3_600)
    private static let maxSteps = 7 * 24

    @Wire public struct Step: WireMessage, Equatable {
        public let seconds: UInt32
        public let bytes: Int64
    }

    @Wire public struct Saved: WireMessage, Equatable {
        @Limit(GrowthHistory.maxSteps) public var steps: [Step] = []
    }

    private var steps: [Step]
    private var last: (usedBytes: Int64, time: Instant)?

    /// Continues a history, or starts over if it is malformed.
    public init(saved: [UInt8]) { self.steps = (try? Saved(decoding: saved))?.steps ?? [] }

    /// Takes a sample if one is due, and returns the bytes to save if the history has changed.
    public mutating func observe(_ status: ClusterStatus, at now: Instant) -> [UInt8]? {
        if let last, now - last.time < Self.minStep { return nil }
        // Losing and repairing copies is no change of the data.
        guard let capacity = status.capacity, status.hasCountedCopies,
            status.repairs.copiesPending == 0, status.areStoresIntact
        else { return nil }
        let used = Int64(clamping: capacity.usedBytes)
        guard let last = exchange(&self.last, with: (used, now)) else { return nil }
        let seconds = UInt32(clamping: (now - last.time).components.seconds)
        self.steps.append(Step(seconds: seconds, bytes: used - last.usedBytes))
        self.steps = self.steps.suffix(Self.maxSteps)
        return Saved(steps: self.steps).encoded
    }

    public var growth: NodeReport.Growth? {
        let seconds = self.steps.reduce(UInt64(0)) { $0 + UInt64($1.seconds) }
        guard seconds > 0 else { return nil }
        let bytes = self.steps.reduce(Int128(0)) { $0 + Int128($1.bytes) }
        return NodeReport.Growth(
            bytesPerDay: Int64(clamping: bytes * 86_400 / Int128(seconds)), observedSeconds: seconds
        )
    }
}
