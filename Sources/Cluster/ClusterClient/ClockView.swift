import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The process's thread-safe view of cluster time. Heartbeats feed it on meta nodes, and
/// `ClockFollower` elsewhere.
package final class ClockView: Sendable {
    private struct State {
        var offsets: ClockOffsets { didSet { self.last = nil } }
        var last: (verdict: ClockVerdict, time: Instant)?
    }

    /// How long an offset is reused, unless a reading arrives or the wall clock jumps.
    private static let tick: Duration = .milliseconds(10)

    private let environment: any Environment
    private let state: Mutex<State>
    private let gauge: Gauge

    package init(
        node: NodeID, voters: [NodeID], environment: any Environment, registry: MetricsRegistry
    ) {
        self.environment = environment
        self.state = Mutex(State(offsets: ClockOffsets(node: node, voters: voters)))
        self.gauge = registry.gauge(
            "holdfast_clock_offset_seconds", decimals: 3,
            help: "How far this node's wall clock is ahead of the voters' median.")
    }

    /// The wall clock and its current offset.
    package var verdict: ClockVerdict {
        let (wall, now) = (self.environment.wallClock, self.environment.now)
        return self.state.withLock { state in
            if let (last, time) = state.last, now - time < Self.tick,
                abs(wall.milliseconds - (last.wall + (now - time)).milliseconds) <= 1
            {
                return ClockVerdict(wall: wall, offset: last.offset)
            }
            let verdict = state.offsets.verdict(on: wall, at: now)
            state.last = (verdict, now)
            return verdict
        }
    }

    /// `ClockVerdict.boundedTime`, or the plain wall clock while that is unknown. Use it for long
    /// periods that are compared with log time.
    package var time: Timestamp {
        let verdict = self.verdict
        return verdict.boundedTime ?? verdict.wall
    }

    /// Whether the clock is known to be accurate enough to check signatures and signed URLs.
    package var isSynchronized: Bool {
        let verdict = self.verdict
        return verdict.offset != nil && !verdict.exceedsEdgeLimit
    }

    /// Returns whether another voter's clock is accurate enough for it to lead.
    package func mayLead(_ other: NodeID) -> Bool {
        let (wall, now) = (self.environment.wallClock, self.environment.now)
        return self.state.withLock { $0.offsets.mayLead(other, ownWall: wall, at: now) }
    }

    /// The number of voters with a current reading.
    package var knownClocks: Int {
        let now = self.environment.now
        return self.state.withLock { $0.offsets.knownClocks(at: now) }
    }

    /// Records a voter's wall clock, read half a round trip before `now`.
    package func heard(
        from other: NodeID, wall: Timestamp, roundTrip: Duration, at now: Instant
    ) {
        self.state.withLock {
            $0.offsets.heard(from: other, wall: wall, roundTrip: roundTrip, at: now)
        }
        self.refreshGauge()
    }

    package func setVoters(_ voters: [NodeID]) {
        self.state.withLock { $0.offsets.setVoters(voters) }
    }

    private func refreshGauge() {
        guard let offset = self.verdict.offset else { return }
        self.gauge.set(offset.wholeNanoseconds / 1_000_000)
    }
}
