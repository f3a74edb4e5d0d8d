import Consensus
import IORuntime
import PeerTransport
import Primitives
import Wire

/// A batch of Raft messages from any number of groups to one node.
package struct RaftEnvelope: WireMessage {
    /// The maximum number of messages per envelope.
    package static let maxMessages = 4096

    /// One group's message.
    package struct Item: Equatable, Sendable {
        package let group: GroupID
        package let message: RaftMessage
        /// In a leader's heartbeat, the last entry that every voter holds, which bounds log
        /// truncation. Zero otherwise.
        package let heldByAll: LogIndex

        package init(group: GroupID, message: RaftMessage, heldByAll: LogIndex) {
            self.group = group
            self.message = message
            self.heldByAll = heldByAll
        }
    }

    package let items: [Item]
    /// The state of the sender's disk.
    package let space: DiskSpace
    /// The sender's clock. Present only in heartbeat envelopes.
    package let clock: ClockStamp?
    /// The state of the sender's links. Present only in heartbeat envelopes.
    package let link: LinkReport?
    /// The digests of the sender's replicas. Present once per heartbeat round.
    package let claims: [StateClaim]

    package init(
        items: [Item], space: DiskSpace = .ample, clock: ClockStamp? = nil,
        link: LinkReport? = nil, claims: [StateClaim] = []
    ) {
        self.items = items
        self.space = space
        self.clock = clock
        self.link = link
        self.claims = claims
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.space.rawValue)
        writer.write(self.clock != nil)
        if let clock = self.clock { clock.encode(into: &writer) }
        writer.write(self.link != nil)
        if let link = self.link { link.encode(into: &writer) }
        writer.writeArray(self.claims) { $1.encode(into: &$0) }
        writer.writeArray(self.items) { writer, item in
            writer.write(item.group.rawValue)
            writer.write(item.heldByAll.rawValue)
            item.message.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        guard let space = DiskSpace(rawValue: try reader.read()) else {
            throw .invalid(field: "disk space", offset: reader.offset - 1)
        }
        self.space = space
        self.clock = try reader.readFlag("clock") ? try ClockStamp(from: &reader) : nil
        self.link = try reader.readFlag("link") ? try LinkReport(from: &reader) : nil
        self.claims = try reader.readArray(field: "claims", limit: Self.maxMessages) {
            (reader: inout ByteReader) throws(FormatError) in try StateClaim(from: &reader)
        }
        self.items = try reader.readArray(
            field: "messages", limit: Self.maxMessages
        ) { reader throws(FormatError) in
            let group = GroupID(try reader.read())
            let heldByAll = try reader.readIndex()
            return Item(
                group: group, message: try RaftMessage(from: &reader), heldByAll: heldByAll)
        }
    }
}

/// The sender's clock readings and an echo of the receiver's last stamp, from which the receiver
/// computes the round trip and the clock offset.
package struct ClockStamp: WireMessage, Equatable {
    /// The receiver's last stamp, returned to it.
    package struct Echo: Equatable, Sendable {
        /// The receiver's monotonic clock when it sent that stamp.
        package let sent: Instant
        /// The time since the sender received it.
        package let heldFor: Duration

        package init(sent: Instant, heldFor: Duration) {
            self.sent = sent
            self.heldFor = heldFor
        }
    }

    package let wall: Timestamp
    /// The sender's monotonic clock, which is opaque to other nodes.
    package let sent: Instant
    /// `nil` until the sender has received a stamp.
    package let echo: Echo?

    package init(wall: Timestamp, sent: Instant, echo: Echo?) {
        self.wall = wall
        self.sent = sent
        self.echo = echo
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt64(bitPattern: self.wall.milliseconds))
        writer.write(self.sent.nanoseconds)
        writer.write(self.echo != nil)
        guard let echo = self.echo else { return }
        writer.write(echo.sent.nanoseconds)
        writer.write(UInt64(clamping: echo.heldFor.wholeNanoseconds))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.wall = Timestamp(milliseconds: Int64(bitPattern: try reader.read()))
        self.sent = Instant(nanoseconds: try reader.read())
        guard try reader.readFlag("echo") else {
            self.echo = nil
            return
        }
        let sent = Instant(nanoseconds: try reader.read())
        let held: UInt64 = try reader.read()
        self.echo = Echo(sent: sent, heldFor: .nanoseconds(Int64(clamping: held)))
    }
}

extension ByteReader {
    mutating func readFlag(_ field: String) throws(FormatError) -> Bool {
        let byte: UInt8 = try self.read()
        guard byte <= 1 else { throw .invalid(field: field, offset: self.offset - 1) }
        return byte == 1
    }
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
