import Cryptography
import Primitives

/// The first message of each side of a `PlaintextChannel`.
///
///     length      u16  of what follows
///     version     u8   1
///     identity    u8   0: anonymous, 1: a node, then its ID (u32), cluster (16 bytes), roles (u8)
///     host names  u32 count, then each as a string (u32 length, UTF-8)
///     checksum    u32  CRC-32C over what follows the length
@Memberwise struct PlaintextHello: Equatable {
    static let prefixBytes = 2
    static let version: UInt8 = 1
    static let bodyLimitBytes = 4096
    private static let hostNameLimit = 16

    var identity: PeerIdentity
    var hostNames: [String]

    var encoded: [UInt8] {
        var body = ByteWriter()
        body.write(Self.version)
        switch self.identity {
        case .anonymous: body.write(UInt8(0))
        case .node(let node, let cluster, let roles):
            body.write(UInt8(1))
            body.write(node.rawValue)
            body.writeRaw(cluster.bytes)
            body.write(roles.rawValue)
        }
        body.writeArray(self.hostNames) { $0.writeString($1) }
        body.write(CRC32C.of(body.bytes))
        var framed = ByteWriter()
        framed.write(UInt16(body.count))
        framed.writeRaw(body.bytes)
        return framed.bytes
    }

    /// The length of the body after this prefix.
    static func bodyBytes(prefix: [UInt8]) throws(FormatError) -> Int {
        var reader = ByteReader(prefix)
        let count = Int(try reader.read(UInt16.self))
        guard count <= Self.bodyLimitBytes else {
            throw .tooLarge(field: "hello", size: count, limit: Self.bodyLimitBytes)
        }
        return count
    }

    init(body: [UInt8]) throws(FormatError) {
        guard body.count >= 4 else { throw .truncated(offset: body.count) }
        let computed = CRC32C.of(body[..<(body.count - 4)])
        var trailer = ByteReader(body[(body.count - 4)...])
        let recorded = try trailer.read(UInt32.self)
        guard recorded == computed else {
            throw .checksumMismatch(recorded: recorded, computed: computed)
        }
        var reader = ByteReader(body[..<(body.count - 4)])
        try reader.readVersion(Self.version)
        switch try reader.read(UInt8.self) {
        case 0: self.identity = .anonymous
        case 1:
            let node = NodeID(try reader.read(UInt32.self))
            guard let cluster = ClusterID(bytes: Array(try reader.readRaw(16))) else {
                throw .invalid(field: "cluster", offset: reader.offset)
            }
            self.identity = .node(
                node, cluster: cluster, roles: NodeRoles(rawValue: try reader.read()))
        case _: throw .invalid(field: "identity", offset: 1)
        }
        self.hostNames = try reader.readArray(
            field: "host names", limit: Self.hostNameLimit
        ) { reader throws(FormatError) in
            try reader.readString(field: "host name", limit: 255)
        }
        try reader.finish()
    }
}
