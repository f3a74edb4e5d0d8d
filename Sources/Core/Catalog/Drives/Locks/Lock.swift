import Primitives
import Wire

/// A write lock on a file or folder (RFC 4918 §6). It blocks every change whose subject isn't the
/// holder, as its `Kind` defines that. It never blocks reading, sharing or revoking.
@Wire public struct Lock: WireMessage, Equatable {
    public let token: LockToken
    public let item: ItemNumber
    public let holder: UserName
    public let options: Options
    public internal(set) var refreshed: Timestamp
    /// The log time at which the lock ends unless it is refreshed.
    public internal(set) var expires: Timestamp
    /// The lock ends when this stops giving the holder write access.
    let basis: ClaimBasis

    var lifespan: Lifespan { Lifespan(start: self.refreshed, end: self.expires) }

    /// What a client chooses about a new lock.
    @Wire public struct Options: WireMessage, Equatable {
        /// Whether the lock also covers the item's descendants.
        public private(set) var isDeep = false
        public private(set) var isShared = false
        /// The client's description of itself, opaque to the catalog. At most
        /// `CatalogLimits.lockOwnerBytes`.
        @Limit(CatalogLimits.lockOwnerBytes) public private(set) var owner = ""
        public private(set) var kind: Kind = .token
    }

    /// How a lock was taken. Both `manual` and `automatic` ones are *user locks*, which let their
    /// holder write from any client, without a token.
    public enum Kind: UInt8, WireMessage {
        /// A WebDAV client took it, and must present the token.
        case token = 0
        /// The user took it in an app.
        case manual = 1
        /// A sync client holds it while a document is open on its device.
        case automatic = 2
    }
}

/// The random, 128-bit ID of a lock. It is no secret: only the holder can use it.
public struct LockToken: Hashable, Sendable, CustomStringConvertible {
    public static let sizeBytes = 16
    let bytes: [UInt8]

    public init(random bytes: [UInt8]) {
        invariant(bytes.count == Self.sizeBytes, "a lock token has a fixed size")
        self.bytes = bytes
    }

    /// Parses the form that `description` produces.
    public init?(_ text: String) {
        let digits = String(repairing: text.utf8.filter { $0 != UInt8(ascii: "-") })
        guard let bytes = Hex.decode(digits), bytes.count == Self.sizeBytes else { return nil }
        self.bytes = bytes
        guard self.description == text else { return nil }
    }

    /// The token in the format of a UUID.
    public var description: String {
        [0..<4, 4..<6, 6..<8, 8..<10, 10..<16].map { Hex.encode(Array(self.bytes[$0])) }
            .joined(separator: "-")
    }
}

extension LockToken: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: Self.sizeBytes)
    }

    /// Reads a token.
    ///
    /// - Throws: `FormatError` if too few bytes remain.
    public init(from reader: inout ByteReader) throws(FormatError) {
        self.bytes = Array(try reader.readRaw(Self.sizeBytes))
    }
}
