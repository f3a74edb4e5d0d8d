import Primitives
import Synchronization

/// What the connections in one direction between two processes know about their network path.
final class PeerLine: Sendable {
    /// The lines to or from one peer. Only that of its latest process is remembered.
    final class Latest: Sendable {
        private let line = Mutex<(process: UInt64, line: PeerLine)?>(nil)

        /// Processes without a number, such as operators' commands, share nothing.
        func line(of process: UInt64?) -> PeerLine {
            guard let process else { return PeerLine() }
            return self.line.withLock { latest in
                if let latest, latest.process == process { return latest.line }
                let line = PeerLine()
                latest = (process, line)
                return line
            }
        }
    }

    private let heard = Atomic<UInt64>(0)
    private let shortest = Mutex<Duration?>(nil)

    /// When any of the connections last received something.
    var lastHeard: Instant { Instant(nanoseconds: self.heard.load(ordering: .relaxed)) }
    /// The shortest round trip that any of them has measured.
    var roundTrip: Duration? { self.shortest.withLock { $0 } }

    func hear(at now: Instant) { self.heard.store(now.nanoseconds, ordering: .relaxed) }

    func note(roundTrip: Duration?) {
        guard let roundTrip else { return }
        self.shortest.withLock { $0 = min($0 ?? roundTrip, roundTrip) }
    }
}
