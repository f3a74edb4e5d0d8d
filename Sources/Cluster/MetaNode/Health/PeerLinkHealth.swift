import Primitives
import Wire

/// Detects packet loss between meta nodes, and decides whether this node should leave leading to
/// better connected ones. A pure value.
///
/// TCP hides a lost packet, but stalls for at least 200 ms before it retransmits. So a heartbeat
/// that took much longer than the previous one indicates a loss (delay variation, RFC 3393). That
/// needs no synchronized clocks, and ignores a delay that is long but steady. Links are graded by
/// their *errored seconds* (ITU-T G.826), so that a single pause or outage counts only once.
///
/// A node that is starved of CPU time may also pause between dating a heartbeat and sending it. Its
/// next one is then dated late too. So a stall counts only between evenly dated heartbeats.
///
/// Only the heartbeats of the periodic rounds may therefore be recorded. Those that confirm reads
/// and commits leave at any time, and five of them a second would hide nearly every stall.
package struct PeerLinkHealth: Equatable, Sendable {
    /// The increase in transit time, beyond one idle round trip, that counts as a retransmission.
    ///
    /// TCP needs a round trip to notice a loss. A smaller increase may come from the queue that
    /// `SendWindow` allows an upload on a slow network, which grows with the round trip too.
    private static let minStall = Duration.milliseconds(150)
    /// The lateness of its own heartbeat round at which this node counts as overloaded.
    private static let minLag = Duration.milliseconds(50)
    /// The time without a heartbeat after which a peer's report no longer holds.
    private static let reportLifetime = Duration.seconds(3)

    private struct PeerLink: Equatable, Sendable {
        /// The last heartbeat's send time on the peer's clock, and its arrival on ours.
        var sent: Instant
        var received: Instant
        var report: PeerLinkReport
        var inbound = ErroredSeconds()
        /// The shortest round trip so far.
        var roundTrip: Duration?
        /// Whether a heartbeat stalled in the current second, or `nil` if none has arrived in it.
        var hasStalled: Bool?
        /// The time between the dates of the last two heartbeats.
        var period: Duration?
        /// Whether the last heartbeat has stalled, if the next one shows that it was sent in time.
        var mayHaveStalled = false

        /// The grade of the worse direction.
        var quality: PeerLinkQuality { max(self.inbound.quality, self.report.quality) }
    }

    private var links: [NodeID: PeerLink] = [:]
    /// Whether one of this node's own heartbeat rounds was late in the current second.
    private var hasLagged = false
    private var secondEnds: Instant
    /// Whether this node and the peers to which it has clean links are a majority.
    private var isWellConnected = false

    /// Whether this node should not lead. It begins when most of its links are lossy while a peer
    /// is well connected, and ends only when this node is well connected itself.
    package private(set) var mustYield = false

    package init(now: Instant) { self.secondEnds = now + .seconds(1) }

    /// Records a periodic heartbeat. `sent` is on the peer's monotonic clock.
    package mutating func heard(
        _ report: PeerLinkReport, from peer: NodeID, sent: Instant, received: Instant,
        roundTrip: Duration?
    ) {
        var link = self.links[peer] ?? PeerLink(sent: sent, received: received, report: report)
        if let roundTrip, roundTrip >= .zero {
            link.roundTrip = min(link.roundTrip ?? roundTrip, roundTrip)
        }
        let stall = Self.minStall + (link.roundTrip ?? .zero)
        let isStall = received - link.received >= (sent - link.sent) + stall
        let period = sent - link.sent
        let isEven = link.period.map { max($0, period) - min($0, period) < Self.minLag } ?? true
        link.hasStalled = link.mayHaveStalled && isEven || link.hasStalled == true
        (link.mayHaveStalled, link.period) = (isStall && isEven, period)
        link.sent = sent
        link.received = received
        link.report = report
        self.links[peer] = link
    }

    /// Records one of this node's heartbeat rounds, and grades the links once a second.
    ///
    /// - Parameter peers: The other members of this node's groups.
    package mutating func roundBegan(
        at now: Instant, lateBy lateness: Duration, peers: @autoclosure () -> Set<NodeID>
    ) {
        if lateness >= Self.minLag { self.hasLagged = true }
        guard now >= self.secondEnds else { return }
        self.secondEnds = now + .seconds(1)
        let peers = peers()
        self.links = self.links.filter { peers.contains($0.key) }.mapValues { link in
            var link = link
            // An overloaded node reads its heartbeats late, which says nothing about the links.
            if let hasStalled = link.hasStalled.take(), !self.hasLagged {
                link.inbound.append(isErrored: hasStalled)
            }
            return link
        }
        self.hasLagged = false
        self.decide(peerCount: peers.count, at: now)
    }

    private mutating func decide(peerCount: Int, at now: Instant) {
        let current = self.links.values.filter { now - $0.received < Self.reportLifetime }
        let cleanCount = current.count { $0.quality == .clean }
        self.isWellConnected = 2 * (cleanCount + 1) > peerCount + 1
        if self.isWellConnected {
            self.mustYield = false
        } else if 2 * self.lossyPeers.count > peerCount,
            current.contains(where: \.report.isWellConnected)
        {
            self.mustYield = true
        }
    }

    /// Returns what to tell `peer` in a heartbeat.
    package func report(for peer: NodeID) -> PeerLinkReport {
        PeerLinkReport(
            quality: self.links[peer]?.inbound.quality ?? .clean,
            isWellConnected: self.isWellConnected)
    }

    /// Returns whether `peer` last reported clean links to a majority.
    package func isWellConnected(_ peer: NodeID) -> Bool {
        self.links[peer]?.report.isWellConnected ?? false
    }

    /// The peers whose links lose packets in either direction, sorted.
    package var lossyPeers: [NodeID] {
        self.links.filter { $0.value.quality == .lossy }.keys.sorted()
    }
}

/// The grade of one direction of a link. The gap between `clean` and `lossy` is wide, so that links
/// with equal loss practically never get both grades. The raw values are on the wire.
package enum PeerLinkQuality: UInt8, WireMessage, Comparable {
    /// None of the last 20 seconds was errored.
    case clean = 1
    case unsteady = 2
    /// At least 4 of the last 10 seconds were errored.
    case lossy = 3

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// The most recent seconds, with a set bit for each errored one. The lowest bit is the newest.
private struct ErroredSeconds: Equatable, Sendable {
    private static let cleanSeconds = 20
    private static let lossyWindowSeconds = 10
    private static let lossySeconds = 4

    private var bits: UInt32 = 0

    mutating func append(isErrored: Bool) { self.bits = self.bits << 1 | (isErrored ? 1 : 0) }

    var quality: PeerLinkQuality {
        if self.count(ofLast: Self.lossyWindowSeconds) >= Self.lossySeconds { return .lossy }
        return self.count(ofLast: Self.cleanSeconds) == 0 ? .clean : .unsteady
    }

    private func count(ofLast seconds: Int) -> Int {
        (self.bits & ((1 << seconds) - 1)).nonzeroBitCount
    }
}

/// What a heartbeat tells its receiver about the sender's links.
@Wire package struct PeerLinkReport: WireMessage, Equatable {
    /// How the receiver's heartbeats arrive at the sender.
    package let quality: PeerLinkQuality
    /// Whether the sender has clean links to a majority.
    package let isWellConnected: Bool
}
