import Primitives

/// The type of a frame between nodes. The raw values are on the wire and must never change.
public enum FrameKind: UInt8, Sendable, CaseIterable {
    /// The first frame in each direction, with the sender's identity and protocol version.
    case hello = 1
    /// Starts a call. The `last` flag means that no body follows.
    case requestHead = 2
    /// A part of a request body.
    case requestPart = 3
    /// Starts a response. The `last` flag means that no body follows.
    case responseHead = 4
    /// A part of a response body.
    case responsePart = 5
    /// Refuses a call. The tag is the code, and the payload holds the message.
    case refusal = 6
    /// A one-way message, or a part of one.
    case message = 7
    /// The caller no longer wants the response.
    case cancel = 8
    /// Flow control: the receiver is ready for the declared body of this call.
    case credit = 9
    /// A keepalive.
    case ping = 10
}

/// The header of a frame: 28 bytes, little-endian.
///
///     0   magic      UInt16  0x4648 ("HF")
///     2   version    UInt8   1
///     3   kind       UInt8   FrameKind
///     4   flags      UInt8   bit 0: the last frame of its request, response or message
///                            bit 1: the payload has no checksum
///                            bit 2: the payload follows in a sealed record
///     5   reserved   UInt8   0
///     6   tag        UInt16  the kind of a request or message, the code of a refusal, or 0
///     8   call       UInt64  the ID of the call or message on this connection, or 0
///     16  length     UInt32  the size of the payload
///     20  payload    UInt32  CRC-32C of the payload, or 0 if it has none
///     24  header     UInt32  CRC-32C of the preceding 24 bytes
///
/// The header has its own checksum, so that a corrupt length is detected before the reader waits
/// for that many bytes. The payload checksum is omitted on an authenticated channel, where it would
/// cost both sides a pass over the data and detect nothing more. On such a channel, a payload that
/// is already encrypted can follow the header in a sealed record, which skips a second encryption.
///
/// A *sealed record* travels between the TLS records of the connection, and is authenticated but
/// not encrypted again; see `ops/design/transport.md`. These frames and records are unrelated to
/// those of a chunk.
public struct FrameHeader: Equatable, Sendable {
    public static let sizeBytes = 28
    public static let magic: UInt16 = 0x4648
    public static let version: UInt8 = 1
    /// The maximum size of a frame's payload.
    public static let payloadLimitBytes = 256 << 10

    public var kind: FrameKind
    public var isLast: Bool
    public var tag: UInt16
    public var call: UInt64
    public var lengthBytes: Int
    /// The CRC-32C of the payload, or `nil` if it has none.
    public var payloadChecksum: UInt32?
    /// Whether the payload follows in a sealed record. It has no checksum in that case.
    public var isSealed: Bool

    public init(
        kind: FrameKind, isLast: Bool = true, tag: UInt16 = 0, call: UInt64 = 0,
        lengthBytes: Int = 0, payloadChecksum: UInt32? = 0, isSealed: Bool = false
    ) {
        invariant(!isSealed || payloadChecksum == nil, "a sealed payload must not have a checksum")
        self.kind = kind
        self.isLast = isLast
        self.tag = tag
        self.call = call
        self.lengthBytes = lengthBytes
        self.payloadChecksum = payloadChecksum
        self.isSealed = isSealed
    }

    /// Appends the encoded header to `bytes`.
    public func append(to bytes: inout [UInt8]) {
        let start = bytes.count
        bytes.append(contentsOf: Self.blank)
        self.store(at: start, in: &bytes)
    }

    /// Appends a frame whose payload `write` produces in place, without a temporary array.
    public static func appendFrame(
        _ kind: FrameKind, isLast: Bool = true, tag: UInt16 = 0, call: UInt64 = 0,
        to bytes: inout [UInt8], payload write: (inout [UInt8]) -> Void
    ) {
        let start = bytes.count
        bytes.append(contentsOf: Self.blank)
        write(&bytes)
        // An `ArraySlice` that is alive when the header is stored would make that copy all of
        // `bytes`.
        let header = bytes.withUnsafeBytes { all -> FrameHeader in
            let payload = UnsafeRawBufferPointer(rebasing: all[(start + Self.sizeBytes)...])
            return FrameHeader(
                kind: kind, isLast: isLast, tag: tag, call: call, lengthBytes: payload.count,
                payloadChecksum: CRC32C.of(payload))
        }
        header.store(at: start, in: &bytes)
    }

    private var flags: UInt8 {
        (self.isLast ? Flag.last : 0) | (self.payloadChecksum == nil ? Flag.unchecked : 0)
            | (self.isSealed ? Flag.sealed : 0)
    }

    private enum Flag {
        static let last: UInt8 = 1
        static let unchecked: UInt8 = 2
        static let sealed: UInt8 = 4
    }

    private static let blank = [UInt8](repeating: 0, count: Self.sizeBytes)

    private func store(at start: Int, in bytes: inout [UInt8]) {
        invariant(
            self.lengthBytes <= Self.payloadLimitBytes,
            "a frame of \(self.lengthBytes) bytes exceeds the limit")
        bytes.withUnsafeMutableBytes { all in
            let field = UnsafeMutableRawBufferPointer(rebasing: all[start..<start + Self.sizeBytes])
            func store<Number: FixedWidthInteger>(_ number: Number, at offset: Int) {
                field.storeBytes(of: number.littleEndian, toByteOffset: offset, as: Number.self)
            }
            store(Self.magic, at: 0)
            store(Self.version, at: 2)
            store(self.kind.rawValue, at: 3)
            store(self.flags, at: 4)
            store(UInt8(0), at: 5)
            store(self.tag, at: 6)
            store(self.call, at: 8)
            store(UInt32(self.lengthBytes), at: 16)
            store(self.payloadChecksum ?? 0, at: 20)
            store(CRC32C.of(UnsafeRawBufferPointer(rebasing: field[..<24])), at: 24)
        }
    }

    /// Decodes the header at the start of `bytes`.
    ///
    /// - Precondition: There are at least 28 bytes.
    init(reading bytes: UnsafeRawBufferPointer) throws(FormatError) {
        func load<Number: FixedWidthInteger>(_ offset: Int, _: Number.Type) -> Number {
            Number(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: Number.self))
        }
        guard load(0, UInt16.self) == Self.magic else {
            throw .invalid(field: "magic", offset: 0)
        }
        guard load(2, UInt8.self) == Self.version else {
            throw .unknownVersion(Int(load(2, UInt8.self)))
        }
        let recorded = load(24, UInt32.self)
        let computed = CRC32C.of(UnsafeRawBufferPointer(rebasing: bytes[..<24]))
        guard recorded == computed else {
            throw .checksumMismatch(recorded: recorded, computed: computed)
        }
        guard let kind = FrameKind(rawValue: load(3, UInt8.self)) else {
            throw .invalid(field: "kind", offset: 3)
        }
        let flags = load(4, UInt8.self)
        let isUnchecked = flags & Flag.unchecked != 0
        let isSealed = flags & Flag.sealed != 0
        guard flags & ~(Flag.last | Flag.unchecked | Flag.sealed) == 0, isUnchecked || !isSealed
        else { throw .invalid(field: "flags", offset: 4) }
        let checksum = load(20, UInt32.self)
        guard !isUnchecked || checksum == 0 else { throw .invalid(field: "payload", offset: 20) }
        guard load(5, UInt8.self) == 0 else { throw .invalid(field: "reserved", offset: 5) }
        let length = Int(load(16, UInt32.self))
        guard length <= Self.payloadLimitBytes else {
            throw .tooLarge(field: "length", size: length, limit: Self.payloadLimitBytes)
        }
        self.init(
            kind: kind, isLast: flags & Flag.last != 0, tag: load(6, UInt16.self),
            call: load(8, UInt64.self), lengthBytes: length,
            payloadChecksum: isUnchecked ? nil : checksum, isSealed: isSealed)
    }
}

/// A complete frame.
@Memberwise public struct Frame: Equatable, Sendable {
    public var kind: FrameKind
    public var isLast = true
    public var tag: UInt16 = 0
    public var call: UInt64 = 0
    public var payload: [UInt8] = []

    /// Appends the encoded header and payload to `bytes`.
    public func append(to bytes: inout [UInt8]) {
        FrameHeader.appendFrame(
            self.kind, isLast: self.isLast, tag: self.tag, call: self.call, to: &bytes
        ) { $0.append(contentsOf: self.payload) }
    }
}
