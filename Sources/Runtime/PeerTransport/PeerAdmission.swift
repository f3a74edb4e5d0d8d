import IORuntime
import Primitives

/// Admits the incoming connections of only one process of a node, so that a clone can't vote or
/// acknowledge writes in its original's name. It does no I/O.
///
/// A second process is usually the first one's successor, whose connections have yet to time out.
/// It is refused meanwhile, and counts as a clone only if they stay open.
struct PeerAdmission {
    /// One incoming connection, and the process behind it.
    struct Connection {
        let link: UInt64
        let lane: Lane
        let index: UInt8
        let host: String
        let process: Hello.Process
        let opened: Instant
        /// The name that the cluster had recorded for the node at that time.
        let recorded: SocketAddress?

        /// The process's address, and its host if that is another one.
        var origin: String {
            let address = self.process.address
            return address.host == self.host ? "\(address)" : "\(self.host) as \(address)"
        }

        /// A copy of a running machine has the same ID, but no process opens a lane twice.
        func isRival(of other: Self) -> Bool {
            self.process.id != other.process.id
                || (self.lane == other.lane && self.index == other.index && self.host != other.host)
        }

        /// Peers must agree despite network delays, so the IDs decide between similar ages.
        func isOlder(than other: Self) -> Bool {
            let lead = self.process.uptime - other.process.uptime - (self.opened - other.opened)
            return lead > .seconds(1) || (lead > .seconds(-1) && self.process.id < other.process.id)
        }
    }

    enum Verdict: Equatable {
        /// The links belong to a process that has lost, and must be closed.
        case admitted(displacing: [UInt64])
        /// It isn't known yet whether the process behind these links is alive.
        case postponed(by: [UInt64])
        case refused
    }

    private struct Contender {
        let first: Connection
        /// When it last met another process.
        var lastConflict: Instant
        /// The process to which it has lost.
        var winner: Connection?
    }

    /// Longer than a restart of the winner.
    private static let memory: Duration = .seconds(30)
    private static let maxContenders = 4

    /// The admitted connections, oldest first.
    private(set) var open: [Connection] = []
    private var contenders: [Contender] = []

    /// Decides about a new connection.
    ///
    /// - Parameters:
    ///   - progress: The admitted process's current `Hello.Process.progress`, or 0 if unknown.
    ///   - idleTimeout: The time after which a dead process's connections are closed.
    mutating func admit(_ new: Connection, progress: UInt64, idleTimeout: Duration) -> Verdict {
        let now = new.opened
        self.contenders.removeAll { now - $0.lastConflict > Self.memory }
        var contender = Contender(first: new, lastConflict: now)
        if let known = self.contenders.firstIndex(where: {
            $0.first.process.id == new.process.id && $0.first.host == new.host
        }) {
            contender = self.contenders.remove(at: known)
        }
        let rival = self.open.first(where: new.isRival)
        if rival != nil { contender.lastConflict = now }
        var verdict = Verdict.refused
        if contender.winner == nil {
            guard let rival else {
                self.open.append(new)
                return .admitted(displacing: [])
            }
            // The name from before the conflict wins. Progress decides only between equal names,
            // since a copy gets ahead whenever its original is down.
            let name = contender.first.recorded
            let ours = (new.process.address == name ? 1 : 0, new.process.progress)
            let theirs = (
                rival.process.address == name ? 1 : 0, max(rival.process.progress, progress)
            )
            if now - max(contender.first.opened, rival.opened) < idleTimeout * 2 {
                verdict = .postponed(by: self.open.map(\.link))
            } else if ours > theirs || (ours == theirs && new.isOlder(than: rival)) {
                verdict = .admitted(displacing: self.open.map(\.link))
                contender = Contender(first: rival, lastConflict: now, winner: new)
                self.open = [new]
            } else {
                contender.winner = rival
            }
        }
        self.contenders = self.contenders.suffix(Self.maxContenders - 1) + [contender]
        return verdict
    }

    mutating func closed(link: UInt64) { self.open.removeAll { $0.link == link } }

    /// Returns whether this node may call the process that has answered its dial.
    func mayCall(_ process: UInt64, at now: Instant) -> Bool {
        self.open.first.map { $0.process.id == process }
            ?? !self.clones(at: now).contains { $0.refused.process.id == process }
    }

    func clones(at now: Instant) -> [(accepted: Connection, refused: Connection)] {
        self.contenders.filter { now - $0.lastConflict <= Self.memory }
            .compactMap { contender in contender.winner.map { ($0, contender.first) } }
    }
}
