import Catalog
import Primitives

/// Assigns sequence numbers to the commands that one process sends to one group (Raft thesis §6.3).
/// A pure value.
///
/// A process that resumes from a memory snapshot repeats numbers. The group notices that by the
/// commands' nonces, and the process then opens a new stream.
package struct CommandWindow: Sendable {
    /// Whether a command can be sent now.
    package enum Start: Equatable, Sendable {
        case command(CommandIdentity)
        /// The caller must open a stream, then call `opened` or `openingFailed`.
        case mustOpen
        /// Another caller is opening a stream, or the window is full. Retry later.
        case mustWait
    }

    private enum Phase: Sendable {
        /// There is no stream. Left by `begin`.
        case closed
        /// A caller is opening a stream. Left by `opened` or `openingFailed`.
        case opening
        /// The stream accepts commands. Left by `streamLost`.
        case open(CommandStreamID)
    }

    private var phase = Phase.closed
    private var next: UInt64 = 0
    /// The numbers of the stream's unfinished commands, in ascending order.
    private var pending: [UInt64] = []

    package init() {}

    /// Returns an identity for a new command, or what the caller must do first.
    package mutating func begin(nonce: UInt64) -> Start {
        switch self.phase {
        case .closed:
            self.phase = .opening
            return .mustOpen
        case .opening: return .mustWait
        case .open(let stream):
            let first = self.pending.first ?? self.next
            // The group keeps only the results of a stream's last `streamWindow` numbers. A command
            // further ahead would overwrite the result that a retry of `first` still needs.
            guard self.next - first < UInt64(CatalogLimits.streamWindow) else { return .mustWait }
            let sequence = self.next
            self.next += 1
            self.pending.append(sequence)
            return .command(
                CommandIdentity(
                    stream: stream, sequence: sequence, firstUnacknowledged: first, nonce: nonce))
        }
    }

    /// Records that the group opened a new stream and accepts numbers from `firstSequence` on.
    package mutating func opened(_ stream: CommandStreamID, firstSequence: UInt64) {
        guard case .opening = self.phase else { return }
        self.next = firstSequence
        self.pending = []
        self.phase = .open(stream)
    }

    package mutating func openingFailed() {
        if case .opening = self.phase { self.phase = .closed }
    }

    /// Releases a command's number once its result has arrived or its caller has given up.
    package mutating func end(_ identity: CommandIdentity) {
        guard case .open(identity.stream) = self.phase else { return }
        let index = self.pending.partitioningIndex { $0 >= identity.sequence }
        if index < self.pending.count, self.pending[index] == identity.sequence {
            self.pending.remove(at: index)
        }
    }

    /// Records that the group does not know a command's stream. Ignored if a newer stream has
    /// been opened since.
    package mutating func streamLost(with identity: CommandIdentity) {
        if case .open(identity.stream) = self.phase { self.phase = .closed }
    }
}
