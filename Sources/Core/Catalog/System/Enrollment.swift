import OrderedStorage
import Placement
import Primitives
import Wire

/// A row in group 0 that says who may get the certificate of a node.
package enum Enrollment: Equatable, Sendable {
    /// `CreateJoinToken` has reserved the node's ID. The node has no record yet.
    case invited(JoinOffer)
    /// `EnrollNode` has recorded the SHA-256 of the node's public key, which never changes.
    case enrolled(key: TokenHash)

    /// Returns whether the holder of `key` is the node, or may become it.
    ///
    /// - Parameter secret: The hash of the secret in the join token that was presented, if any.
    package func admits(key: TokenHash, secret: TokenHash?, at now: Timestamp) -> Bool {
        switch self {
        case .invited(let offer): offer.secret == secret && now < offer.expires
        case .enrolled(let recorded): recorded == key
        }
    }

    static let keys = [CatalogKeys.Kind.enrollment.rawValue]

    static func key(of node: NodeID) -> [UInt8] {
        CatalogKeys.key(.enrollment) { $0.write(node.rawValue) }
    }
}

/// What the holder of a join token may become.
package struct JoinOffer: Equatable, Sendable {
    /// The SHA-256 of the token's secret.
    package let secret: TokenHash
    package let expires: Timestamp
    package let roles: NodeRoles
    /// The node's zone, or `nil` to choose one when it joins.
    package let zone: String?
    /// The settings of a cache node, or `nil` for any other node.
    package let cacheSite: CacheSite?

    package init(
        secret: TokenHash, expires: Timestamp, roles: NodeRoles, zone: String? = nil,
        cacheSite: CacheSite? = nil
    ) {
        self.secret = secret
        self.expires = expires
        self.roles = roles
        self.zone = zone
        self.cacheSite = cacheSite
    }
}

extension Enrollment: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .invited(let offer): writer.write(tag: 1) { $0.write(offer) }
        case .enrolled(let key): writer.write(tag: 2) { $0.write(key) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .invited(try JoinOffer(from: &reader))
        case 2: self = .enrolled(key: try TokenHash(from: &reader))
        default: throw .invalid(field: "enrollment", offset: at)
        }
    }
}

extension JoinOffer: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.secret)
        writer.write(self.expires)
        writer.write(self.roles.rawValue)
        writer.writeOptional(self.zone) { $0.writeString($1) }
        writer.writeOptionalMessage(self.cacheSite)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.secret = try TokenHash(from: &reader)
        self.expires = Timestamp(milliseconds: try reader.read())
        let at = reader.offset
        self.roles = NodeRoles(rawValue: try reader.read())
        guard self.roles.isValid, !self.roles.isEmpty else {
            throw .invalid(field: "roles", offset: at)
        }
        self.zone = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(field: "zone", limit: NodeDescriptor.zoneLimitBytes)
        }
        self.cacheSite = try reader.readOptionalMessage()
    }
}
