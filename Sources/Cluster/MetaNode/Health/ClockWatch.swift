import ClusterClient
import Consensus
import IORuntime
import Primitives
import Telemetry

/// Compares this node's clock with those of the other nodes. Every envelope of heartbeats has the
/// sender's wall clock and echoes the receiver's last stamp, so each node knows how far the clocks
/// of the others are from its own. The median decides which clock is right (`ClockOffsets`).
///
/// A leader stamps entries within half a second of the median, and hands over when its own clock is
/// further off. So the time of a log is never further ahead than that of a majority of its voters,
/// and a session, a grace or an upload that waits for hours of it waits for hours.
final class ClockWatch {
    private let clock: ClockView
    private let environment: any Environment
    private let logger: Logger
    /// For each node, the monotonic time in its last stamp, and when that stamp was received.
    private var stamps: [NodeID: (sent: Instant, received: Instant)] = [:]
    /// This node's clock is too far from the median, so the node should not lead.
    private(set) var isOff = false

    init(_ services: MetaServices) {
        self.clock = services.clock
        self.environment = services.environment
        self.logger = services.logger
    }

    /// The stamp that goes to a node with its heartbeats.
    func stamp(for node: NodeID) -> ClockStamp {
        let now = self.environment.now
        let echo = self.stamps[node].map {
            ClockStamp.Echo(sent: $0.sent, heldFor: now - $0.received)
        }
        return ClockStamp(wall: self.environment.wallClock, sent: now, echo: echo)
    }

    func take(_ stamp: ClockStamp, from node: NodeID, at received: Instant) {
        self.stamps[node] = (stamp.sent, received)
        guard let echo = stamp.echo else { return }
        self.clock.heard(
            from: node, wall: stamp.wall, roundTrip: received - echo.sent - echo.heldFor,
            at: received)
    }

    /// The time of an entry that is proposed now. Nil when this leader does not know the time yet.
    func entryTime(of driver: GroupDriver) -> Timestamp? {
        guard driver.replica.role == .leader else { return self.environment.wallClock }
        guard let time = self.clock.verdict.boundedTime else { return nil }
        driver.lastEntryTime = max(driver.lastEntryTime, time)
        return driver.lastEntryTime
    }

    /// Decides with every beat whether this node's clock is off. Returns whether that has changed.
    ///
    /// - Parameter voters: those of group 0.
    func judge(by voters: [NodeID]) -> Bool {
        if !voters.isEmpty { self.clock.setVoters(voters) }
        let verdict = self.clock.verdict
        guard verdict.mustNotLead != self.isOff else { return false }
        self.isOff = verdict.mustNotLead
        let fields: KeyValuePairs<String, any CustomStringConvertible> = [
            "offset": verdict.offset.map { "\($0)" } ?? "unknown"
        ]
        if self.isOff {
            self.logger.warning("this node's clock is off: it does not lead", fields)
        } else {
            self.logger.info("this node's clock is right again", fields)
        }
        return true
    }
}
