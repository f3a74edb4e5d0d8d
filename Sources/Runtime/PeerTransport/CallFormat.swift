import IORuntime
import Primitives
import Wire

/// The first message in each direction. What it declares is checked against the certificate.
///
/// version UInt16 · lane UInt8 · sender UInt32 · addressee UInt32 · cluster 16 bytes ·
/// and if the sender listens: ID UInt64 · uptime in ms UInt64 · progress UInt64 · address in UTF-8
///
/// The upper four bits of the lane are its `index`.
@Memberwise struct Hello: WireMessage, Equatable {
    /// The version of the transport. Different ones refuse to connect, so it doesn't change with
    /// releases: new messages and formats are introduced by a `ClusterVersion`.
    static let currentVersion: UInt16 = 1

    var version: UInt16 = Hello.currentVersion
    var lane: Lane
    var sender: NodeID
    var addressee: NodeID
    var cluster: ClusterID
    /// The sender's process, or `nil` if it has no listener, like an operator's command.
    var process: Process?
    /// Tells a sender's bulk lanes apart.
    var index: UInt8 = 0

    struct Process: Equatable {
        /// A random number that is drawn at every start.
        let id: UInt64
        let uptime: Duration
        /// The sum of the commit indexes of its Raft logs.
        let progress: UInt64
        /// Where it can be dialed.
        let address: SocketAddress
    }

    private static let addressLimitBytes = 255

    func encode(into writer: inout ByteWriter) {
        writer.write(self.version)
        writer.write(self.lane.rawValue | self.index << 4)
        writer.write(self.sender.rawValue)
        writer.write(self.addressee.rawValue)
        writer.writeRaw(self.cluster.bytes)
        guard let process else { return }
        writer.write(process.id)
        writer.write(UInt64(clamping: process.uptime.wholeNanoseconds / 1_000_000))
        writer.write(process.progress)
        writer.writeRaw(Array(process.address.description.utf8))
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.version = try reader.read()
        guard self.version == Self.currentVersion else {
            throw .unknownVersion(Int(self.version))
        }
        let at = reader.offset
        let byte = try reader.read(UInt8.self)
        guard let lane = Lane(rawValue: byte & 15), lane == .bulk || byte < 16 else {
            throw .invalid(field: "lane", offset: at)
        }
        self.lane = lane
        self.index = byte >> 4
        self.sender = NodeID(try reader.read())
        self.addressee = NodeID(try reader.read())
        guard let cluster = ClusterID(bytes: Array(try reader.readRaw(16))) else {
            throw .invalid(field: "cluster", offset: reader.offset)
        }
        self.cluster = cluster
        guard reader.remaining > 0 else { return }
        let (id, uptime, progress): (UInt64, UInt64, UInt64) =
            (try reader.read(), try reader.read(), try reader.read())
        let rest = reader.readRest()
        // 2^42 ms is 139 years. The bound keeps a peer's uptime within 64 bits as nanoseconds.
        guard uptime < 1 << 42, rest.count <= Self.addressLimitBytes,
            let address = SocketAddress(String(repairing: rest))
        else { throw .invalid(field: "process", offset: reader.offset) }
        self.process = Process(
            id: id, uptime: .milliseconds(uptime), progress: progress, address: address)
    }
}

/// The description of a body in a request or response head.
///
/// *Credit* is the receiver's permission to send the body, which it gives once it has memory for
/// it. A small body is *eager*: it is sent without credit, which saves a round trip.
struct BodyDeclaration: Equatable {
    var sizeBytes: Int
    /// Whether the sender waits for credit before sending the body.
    var waitsForCredit: Bool
    /// In a request, the format that the caller accepts for the response. It shares the byte of
    /// `waitsForCredit`, from bit 1.
    var responseFormat = PartFormat.small
}

/// How the parts of a sealed body are sent.
/// The raw values are on the wire and must never change.
enum PartFormat: UInt8 {
    /// As the payloads of frames.
    case small = 0
    /// As `LargePart`s.
    case large = 1
    /// As `LargePart`s whose bytes the transport doesn't authenticate.
    case unauthenticated = 2
}

/// A part of a body in a sealed record that follows its frame, so that the receiver can choose the
/// memory for it. The frame's tag is the `PartFormat`, and its payload is the size as a UInt32.
struct LargePart {
    let sizeBytes: Int
    let isAuthenticated: Bool

    /// Returns the part that `frame` declares, or `nil` if it is another frame.
    static func declared(by frame: Frame) throws(FormatError) -> LargePart? {
        guard frame.kind == .requestPart || frame.kind == .responsePart, frame.tag != 0 else {
            return nil
        }
        var reader = ByteReader(frame.payload)
        let size = Int(try reader.read(UInt32.self))
        guard let format = PartFormat(rawValue: UInt8(clamping: frame.tag)), reader.remaining == 0,
            (1...PeerLimits.largePartBytes).contains(size)
        else { throw .invalid(field: "part", offset: 0) }
        return LargePart(sizeBytes: size, isAuthenticated: format != .unauthenticated)
    }

    /// Appends the frame for a part that was just taken from `stream`.
    static func declare(sizeBytes: Int, of stream: OutgoingStream, to bytes: inout [UInt8]) {
        FrameHeader.appendFrame(
            stream.kind, isLast: stream.remainingBytes == 0, tag: UInt16(stream.format.rawValue),
            call: stream.call, to: &bytes
        ) { $0.appendLittleEndian(UInt32(sizeBytes)) }
    }
}

/// The payload of a request head: remaining microseconds UInt64 · body bytes UInt32 · waits for
/// credit UInt8 · head. It carries a timeout rather than a deadline, because clocks differ.
public struct CallRequestHead: Equatable, Sendable {
    var timeLeft: Duration
    var body: BodyDeclaration
    var head: ArraySlice<UInt8>

    static func append(
        timeLeft: Duration, body: BodyDeclaration, head: [UInt8], to bytes: inout [UInt8]
    ) {
        let microseconds = UInt64(max(0, timeLeft.wholeNanoseconds / 1_000))
        bytes.appendLittleEndian(microseconds)
        CallResponseHead.append(body: body, head: head, to: &bytes)
    }

    public init(reading payload: [UInt8]) throws(FormatError) {
        var reader = ByteReader(payload)
        let microseconds = try reader.read(UInt64.self)
        // Timeouts are capped at an hour.
        self.timeLeft = .microseconds(Int64(min(microseconds, 3_600_000_000)))
        self.body = try BodyDeclaration(from: &reader, eagerBytes: PeerLimits.eagerBodyBytes)
        self.head = reader.readRest()
    }
}

/// The payload of a response head: body bytes UInt32 · waits for credit UInt8 · head.
public struct CallResponseHead: Equatable, Sendable {
    var body: BodyDeclaration
    var head: ArraySlice<UInt8>

    static func append(body: BodyDeclaration, head: [UInt8], to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(UInt32(body.sizeBytes))
        let credit: UInt8 = body.waitsForCredit ? 1 : 0
        bytes.append(credit | body.responseFormat.rawValue << 1)
        bytes.append(contentsOf: head)
    }

    public init(reading payload: [UInt8]) throws(FormatError) {
        var reader = ByteReader(payload)
        self.body = try BodyDeclaration(from: &reader, eagerBytes: PeerLimits.eagerSealedBytes)
        self.head = reader.readRest()
    }
}

extension BodyDeclaration {
    init(from reader: inout ByteReader, eagerBytes: Int) throws(FormatError) {
        let size = Int(try reader.read(UInt32.self))
        guard size <= PeerLimits.bodyLimitBytes else {
            throw .tooLarge(field: "body", size: size, limit: PeerLimits.bodyLimitBytes)
        }
        let flags = try reader.read(UInt8.self)
        guard let format = PartFormat(rawValue: flags >> 1) else {
            throw .invalid(field: "credit", offset: reader.offset - 1)
        }
        self.init(sizeBytes: size, waitsForCredit: flags & 1 == 1, responseFormat: format)
        // Only small bodies may be sent without credit.
        guard self.waitsForCredit || size <= eagerBytes else {
            throw .tooLarge(field: "eager body", size: size, limit: eagerBytes)
        }
    }
}

/// The payload of a refusal: cause UInt8 · UTF-8 message. The code is the frame's tag.
public enum RefusalCause: UInt8, Sendable {
    /// The responder refused the call.
    case application = 0
    /// The server has too many calls in flight on this connection.
    case overloaded = 1
    /// The server is shutting down.
    case shuttingDown = 2
    /// The call has run, but its response exceeds a size limit.
    case responseTooLarge = 3

    /// Longer messages are truncated to this size.
    static let messageLimitBytes = 4_096

    public static func error(code: UInt16, payload: [UInt8]) throws(FormatError) -> CallError {
        var reader = ByteReader(payload)
        guard let cause = RefusalCause(rawValue: try reader.read()) else {
            throw .invalid(field: "cause", offset: 0)
        }
        switch cause {
        case .application:
            let message = String(repairing: reader.readRest())
            return .refused(code: code, message: message)
        case .overloaded: return .overloaded
        case .shuttingDown: return .shuttingDown
        case .responseTooLarge: return .responseTooLarge
        }
    }
}

extension [UInt8] {
    fileprivate mutating func appendLittleEndian<Number: FixedWidthInteger>(_ number: Number) {
        Swift.withUnsafeBytes(of: number.littleEndian) { self.append(contentsOf: $0) }
    }
}
