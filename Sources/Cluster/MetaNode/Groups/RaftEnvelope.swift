import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Raft messages of many groups to one node, in one message.
package struct RaftEnvelope: WireMessage {
    /// The kinds of the one-way messages. Raw values never change.
    package static let messagesKind: UInt16 = 0x0101
    package static let heartbeatsKind: UInt16 = 0x0102

    /// The most messages in one envelope. A turn with more sends several envelopes.
    package static let maxMessages = 4096

    package struct Item: Equatable, Sendable {
        package let group: GroupID
        package let message: RaftMessage
        /// With a leader's heartbeat: every voter's log holds the entries up to here, so no log
        /// needs them for other voters any more. Zero otherwise.
        package let heldByAll: LogIndex

        package init(group: GroupID, message: RaftMessage, heldByAll: LogIndex) {
            self.group = group
            self.message = message
            self.heldByAll = heldByAll
        }
    }

    package let items: [Item]
    /// How much room the sender's disk has.
    package let space: DiskSpace
    /// The sender's clock. Only envelopes of heartbeats have it.
    package let clock: ClockStamp?
    /// What the sender's replicas have applied. Only envelopes of a beat's heartbeats have it.
    package let claims: [StateClaim]

    package init(
        items: [Item], space: DiskSpace = .ample, clock: ClockStamp? = nil,
        claims: [StateClaim] = []
    ) {
        self.items = items
        self.space = space
        self.clock = clock
        self.claims = claims
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.space.rawValue)
        writer.write(self.clock != nil)
        if let clock = self.clock { clock.encode(into: &writer) }
        writer.writeArray(self.claims) { $1.encode(into: &$0) }
        writer.writeArray(self.items) { writer, item in
            writer.write(item.group.rawValue)
            writer.write(item.heldByAll.rawValue)
            item.message.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version: UInt8 = try reader.read()
        guard version == 1 else { throw .unknownVersion(Int(version)) }
        guard let space = DiskSpace(rawValue: try reader.read()) else {
            throw .invalid(field: "disk space", offset: reader.offset - 1)
        }
        self.space = space
        self.clock = try reader.readFlag("clock") ? try ClockStamp(from: &reader) : nil
        self.claims = try reader.readArray(field: "claims", limit: Self.maxMessages) {
            (reader: inout ByteReader) throws(FormatError) in try StateClaim(from: &reader)
        }
        self.items = try reader.readArray(
            field: "messages", limit: Self.maxMessages
        ) { reader throws(FormatError) in
            let group = GroupID(try reader.read())
            let heldByAll = LogIndex(try reader.read())
            return Item(
                group: group, message: try RaftMessage(from: &reader), heldByAll: heldByAll)
        }
    }
}

/// A node's clocks when it sends, and the last stamp that it received from the other node. From
/// both, the receiver computes the offset of the two clocks without knowing how long messages
/// travel.
package struct ClockStamp: WireMessage, Equatable {
    /// The receiver's own last stamp, sent back to it.
    package struct Echo: Equatable, Sendable {
        /// The receiver's monotonic clock when it sent that stamp.
        package let sent: Instant
        /// How long the sender has had the stamp.
        package let heldFor: Duration

        package init(sent: Instant, heldFor: Duration) {
            self.sent = sent
            self.heldFor = heldFor
        }
    }

    package let wall: Timestamp
    /// The sender's monotonic clock. It has no meaning for other nodes.
    package let sent: Instant
    /// Nil before the sender has received a stamp.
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
    fileprivate mutating func readFlag(_ field: String) throws(FormatError) -> Bool {
        let byte: UInt8 = try self.read()
        guard byte <= 1 else { throw .invalid(field: field, offset: self.offset - 1) }
        return byte == 1
    }
}

extension RaftEnvelope {
    /// The most bytes of messages in one envelope, besides the first message.
    package static let runBytes = 192 << 10

    /// Divides the messages to one node into envelopes of bounded size, in order.
    package static func runs(of items: [Item]) -> [[Item]] {
        var runs: [[Item]] = []
        var current: [Item] = []
        var sizeBytes = 0
        for item in items {
            let size = item.message.sizeBytes
            if !current.isEmpty,
                sizeBytes + size > Self.runBytes || current.count == Self.maxMessages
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
    /// At least the message's size on the wire.
    package var sizeBytes: Int {
        guard case .append(let append) = self.body else { return 64 }
        return append.entries.reduce(64) { $0 + $1.sizeBytes }
    }
}
