import Catalog
import Cryptography
import IORuntime
import Primitives
import Wire

/// Everything that a new node needs to find its cluster, verify it, and be admitted once.
package struct JoinToken: Equatable, Sendable {
    /// A node to which the new one can apply.
    package struct Contact: Equatable, Sendable {
        package let node: NodeID
        package var address: SocketAddress
    }

    static let secretBytes = 16
    static let maxContacts = 3
    private static let prefix = "hfj1_"

    package let cluster: ClusterID
    /// The ID that is reserved for the new node.
    package let node: NodeID
    /// The SHA-256 of the root's public key.
    package var rootFingerprint: [UInt8]
    package var secret: [UInt8]
    package let contacts: [Contact]

    /// The token as one word that needs no quoting in a shell.
    package var text: String { Self.prefix + Base64.encodeForURL(self.encoded) }
}

extension JoinToken: WireMessage {
    /// Returns `nil` unless `text` is a complete token.
    package init?(text: String) {
        guard text.hasPrefix(Self.prefix),
            let bytes = Base64.decodeForURL(text.dropFirst(Self.prefix.count)),
            let token = try? JoinToken(decoding: bytes)
        else { return nil }
        self = token
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeRaw(self.cluster.bytes)
        writer.write(self.node.rawValue)
        writer.writeRaw(self.rootFingerprint)
        writer.writeRaw(self.secret)
        writer.writeArray(self.contacts) {
            $0.write($1.node.rawValue)
            $0.writeString($1.address.description)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard let cluster = ClusterID(bytes: Array(try reader.readRaw(16))) else {
            throw .invalid(field: "cluster", offset: 0)
        }
        self.cluster = cluster
        self.node = NodeID(try reader.read())
        self.rootFingerprint = Array(try reader.readRaw(TokenHash.bytes))
        self.secret = Array(try reader.readRaw(Self.secretBytes))
        self.contacts = try reader.readArray(field: "contacts", limit: Self.maxContacts) {
            (reader) throws(FormatError) in
            let node = NodeID(try reader.read())
            let text = try reader.readString(field: "address", limit: CatalogLimits.addressBytes)
            guard let address = SocketAddress(text) else {
                throw .invalid(field: "address", offset: reader.offset)
            }
            return Contact(node: node, address: address)
        }
    }
}

extension TokenHash {
    init(hashing bytes: [UInt8]) {
        guard let hash = TokenHash(sha256: SHA256.hash(bytes)) else {
            brokenInvariant("a SHA-256 has 32 bytes")
        }
        self = hash
    }
}
