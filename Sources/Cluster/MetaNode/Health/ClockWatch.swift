import Catalog
import ClusterClient
import Consensus
import IORuntime
import Primitives
import Telemetry

/// Feeds `ClockOffsets` with the clock stamps of heartbeats, and tracks this node's skew.
///
/// A leader stamps entries within 500 ms of the median, and transfers leadership if its own clock
/// is further off. So one wrong clock cannot advance log time, and cannot end sessions, grace
/// periods or uploads early.
final class ClockWatch {
    private let clock: ClockView
    private let environment: any Environment
    private let logger: Logger
    /// Each peer's last stamp: its monotonic send time, and when it arrived.
    private var stamps: [NodeID: (sent: Instant, received: Instant)] = [:]
    /// Whether this node's clock is too skewed for it to lead.
    private(set) var isOff = false

    init(_ services: MetaServices) {
        self.clock = services.cluster.clock
        self.environment = services.environment
        self.logger = services.logger
    }

    /// Returns the stamp for a heartbeat envelope to `node`.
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
        // `echo.sent` is this node's own send time, which the peer returns, and `heldFor` is how
        // long the peer waited before it did. So the round trip needs no synchronized clocks.
        self.clock.heard(
            from: node, wall: stamp.wall, roundTrip: received - echo.sent - echo.heldFor,
            at: received)
    }

    /// Returns the clocks for a new entry, or `nil` unless this node leads and knows cluster time.
    func reading(of driver: GroupDriver) -> ClockReading? {
        guard let date = self.clock.verdict.boundedTime, let origin = driver.logClock.origin,
            let term = driver.replica.nextPosition?.term
        else { return nil }
        return ClockReading(date: date, term: term, uptime: self.environment.now - origin)
    }

    /// Updates `isOff` in each heartbeat round, and returns whether it changed.
    ///
    /// - Parameter voters: The voters of group 0.
    func judge(by voters: [NodeID]) -> Bool {
        if !voters.isEmpty { self.clock.setVoters(voters) }
        let verdict = self.clock.verdict
        guard verdict.mustNotLead != self.isOff else { return false }
        self.isOff = verdict.mustNotLead
        let fields: KeyValuePairs<String, any CustomStringConvertible> = [
            "offset": verdict.offset.map { "\($0)" } ?? "unknown"
        ]
        if self.isOff {
            self.logger.warning("clock skew too large; this node will avoid leading", fields)
        } else {
            self.logger.info("clock is synchronized again", fields)
        }
        return true
    }
}
