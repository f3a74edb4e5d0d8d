import Catalog
import Cryptography
import IORuntime
import Primitives
import Wire

/// Everything that a new node needs to find its cluster, verify it, and be admitted once.
@Wire package struct JoinToken: WireMessage, Equatable {
    /// A node to which the new one can apply.
    @Wire package struct Contact: WireMessage, Equatable {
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
    @Limit(TokenHash.bytes...TokenHash.bytes) package var rootKeyHash: [UInt8]
    @Limit(Self.secretBytes...Self.secretBytes) package var secret: [UInt8]
    @Limit(Self.maxContacts) package let contacts: [Contact]

    /// The token as one word that needs no quoting in a shell.
    package var text: String { Self.prefix + Base64.encodeForURL(self.encoded) }
}

extension JoinToken {
    /// Returns `nil` unless `text` is a complete token.
    package init?(text: String) {
        guard text.hasPrefix(Self.prefix),
            let bytes = Base64.decodeForURL(text.dropFirst(Self.prefix.count)),
            let token = try? JoinToken(decoding: bytes)
        else { return nil }
        self = token
    }
}

extension SocketAddress {
    fileprivate func encode(into writer: inout ByteWriter) { writer.writeString(self.description) }

    fileprivate func measure(into tally: inout WireTally) {
        tally.add(encoding: self.encode, decoding: Self.init(from:))
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let text = try reader.readString(field: "address", limit: CatalogLimits.addressBytes)
        guard let address = SocketAddress(text) else {
            throw .invalid(field: "address", offset: reader.offset)
        }
        self = address
    }
}
