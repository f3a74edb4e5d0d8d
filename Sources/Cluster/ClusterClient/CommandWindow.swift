import Catalog
import Primitives

/// Assigns sequence numbers to the commands that one process sends to one group (Raft thesis §6.3).
/// A pure value.
///
/// A process that resumes from a memory snapshot repeats numbers. The group notices that by the
/// commands' nonces, and the process then opens a new session.
package struct CommandWindow: Sendable {
    /// Whether a command can be sent now.
    package enum Start: Equatable, Sendable {
        case command(CommandIdentity)
        /// The caller must open a session, then call `opened` or `openingFailed`.
        case mustOpen
        /// Another caller is opening a session, or the window is full. Retry later.
        case mustWait
    }

    private enum Phase: Sendable {
        /// There is no session. Left by `begin`.
        case closed
        /// A caller is opening a session. Left by `opened` or `openingFailed`.
        case opening
        /// The session accepts commands. Left by `sessionLost`.
        case open(SessionID)
    }

    private var phase = Phase.closed
    private var next: UInt64 = 0
    /// The numbers of the session's unfinished commands, in ascending order.
    private var pending: [UInt64] = []

    package init() {}

    /// Returns an identity for a new command, or what the caller must do first.
    package mutating func begin(nonce: UInt64) -> Start {
        switch self.phase {
        case .closed:
            self.phase = .opening
            return .mustOpen
        case .opening: return .mustWait
        case .open(let session):
            let first = self.pending.first ?? self.next
            guard self.next - first < UInt64(CatalogLimits.sessionWindow) else { return .mustWait }
            let sequence = self.next
            self.next += 1
            self.pending.append(sequence)
            return .command(
                CommandIdentity(
                    session: session, sequence: sequence, firstUnacknowledged: first, nonce: nonce))
        }
    }

    /// Records that the group opened a new session and accepts numbers from `firstSequence` on.
    package mutating func opened(_ session: SessionID, firstSequence: UInt64) {
        guard case .opening = self.phase else { return }
        self.next = firstSequence
        self.pending = []
        self.phase = .open(session)
    }

    package mutating func openingFailed() {
        if case .opening = self.phase { self.phase = .closed }
    }

    /// Releases a command's number once its result has arrived or its caller has given up.
    package mutating func end(_ identity: CommandIdentity) {
        guard case .open(identity.session) = self.phase else { return }
        var low = 0
        var high = self.pending.count
        while low < high {
            let middle = (low + high) / 2
            if self.pending[middle] < identity.sequence { low = middle + 1 } else { high = middle }
        }
        if low < self.pending.count, self.pending[low] == identity.sequence {
            self.pending.remove(at: low)
        }
    }

    /// Records that the group does not know a command's session. Ignored if a newer session has
    /// been opened since.
    package mutating func sessionLost(with identity: CommandIdentity) {
        if case .open(identity.session) = self.phase { self.phase = .closed }
    }
}
