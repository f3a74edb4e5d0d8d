import Consensus
import IORuntime
import PeerTransport
import Primitives
import Wire

/// A batch of Raft messages from any number of groups to one node.
@Wire package struct RaftEnvelope: WireMessage {
    /// The maximum number of messages per envelope.
    package static let maxMessages = 4096

    /// One group's message.
    @Wire package struct Item: WireMessage, Equatable {
        package let group: GroupID
        package let message: RaftMessage
        /// In a leader's heartbeat, the last entry that every voter holds, which bounds log
        /// truncation. Zero otherwise.
        package let heldByAll: LogIndex
    }

    @Limit(Self.maxMessages) package let items: [Item]
    /// The state of the sender's disk.
    package private(set) var space: DiskSpace = .ample
    /// The sender's clock. Present only in heartbeat envelopes.
    package private(set) var clock: ClockStamp?
    /// The state of the sender's links. Present once per heartbeat round: see `PeerLinkHealth`.
    package private(set) var link: PeerLinkReport?
    /// The digests of the sender's replicas. Present once per heartbeat round.
    @Limit(Self.maxMessages) package private(set) var digests: [StateClaim] = []
}

/// The sender's clock readings and an echo of the receiver's last stamp, from which the receiver
/// computes the round trip and the clock offset.
@Wire package struct ClockStamp: WireMessage, Equatable {
    /// The receiver's last stamp, returned to it.
    @Wire package struct Echo: WireMessage, Equatable {
        /// The receiver's monotonic clock when it sent that stamp.
        package let sent: Instant
        /// The time since the sender received it.
        package let heldFor: Duration
    }

    package let wall: Timestamp
    /// The sender's monotonic clock, which is opaque to other nodes.
    package let sent: Instant
    /// `nil` until the sender has received a stamp.
    package let echo: Echo?
}

extension RaftEnvelope {
    /// The maximum size of an envelope's messages, unless there is only one.
    package static let runBytes = 192 << 10

    /// Splits the messages to one node into envelopes of bounded size, keeping their order.
    package static func runs(of items: [Item]) -> [[Item]] {
        var runs: [[Item]] = []
        var current: [Item] = []
        var sizeBytes = 0
        for item in items {
            let size = item.message.sizeBytes
            if !current.isEmpty,
                sizeBytes + size > Self.runBytes || current.count == Self.maxMessages
                    || RarePath.splitEnvelope.isForced
            {
                runs.append(current)
                current = []
                sizeBytes = 0
            }
            current.append(item)
            sizeBytes += size
        }
        return current.isEmpty ? runs : runs + [current]
    }
}

extension RaftMessage {
    /// An upper bound of the encoded size.
    package var sizeBytes: Int {
        guard case .append(let append) = self.body else { return 64 }
        return append.entries.reduce(64) { $0 + $1.sizeBytes }
    }
}

extension Instant {
    fileprivate func encode(into writer: inout ByteWriter) { writer.write(self.nanoseconds) }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(bytes: 8)
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(nanoseconds: try reader.read())
    }
}
