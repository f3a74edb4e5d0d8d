import OrderedStorage
import Placement
import Primitives
import Wire

/// A row in group 0 that says who may get the certificate of a node.
@Wire public enum Enrollment: WireMessage, Equatable {
    /// `CreateJoinToken` has reserved the node's ID. The node has no record yet.
    @Tag(1) case invited(JoinOffer)
    /// `EnrollNode` or `AdmitNode` has recorded the SHA-256 of the node's key, which never changes.
    @Tag(2) case enrolled(key: TokenHash)

    /// Returns whether the holder of `key` is the node, or may become it.
    ///
    /// - Parameter secret: The hash of the secret in the join token that was presented, if any.
    public func admits(key: TokenHash, secret: TokenHash?, at now: Timestamp) -> Bool {
        switch self {
        case .invited(let offer): offer.secret == secret && now < offer.expires
        case .enrolled(let recorded): recorded == key
        }
    }
}

/// What the holder of a join token may become.
@Wire public struct JoinOffer: WireMessage, Equatable {
    /// The SHA-256 of the token's secret.
    public let secret: TokenHash
    public let expires: Timestamp
    public let roles: NodeRoles
    /// The node's zone, or `nil` for that of its machine.
    @Limit(NodeDescriptor.zoneLimitBytes) public private(set) var zone: String?
    /// The settings of a cache node, or `nil` for any other node.
    public private(set) var cacheSite: CacheSite?

    private var isWellFormed: Bool {
        !self.roles.isEmpty && (self.cacheSite == nil || self.roles.contains(.cache))
    }
}
