import OrderedStorage
import Placement
import Primitives
import Wire

/// A row in group 0 that says who may get the certificate of a node.
@Wire package enum Enrollment: WireMessage, Equatable {
    /// `CreateJoinToken` has reserved the node's ID. The node has no record yet.
    @Tag(1) case invited(JoinOffer)
    /// `EnrollNode` has recorded the SHA-256 of the node's public key, which never changes.
    @Tag(2) case enrolled(key: TokenHash)

    /// Returns whether the holder of `key` is the node, or may become it.
    ///
    /// - Parameter secret: The hash of the secret in the join token that was presented, if any.
    package func admits(key: TokenHash, secret: TokenHash?, at now: Timestamp) -> Bool {
        switch self {
        case .invited(let offer): offer.secret == secret && now < offer.expires
        case .enrolled(let recorded): recorded == key
        }
    }
}

/// What the holder of a join token may become.
@Wire package struct JoinOffer: WireMessage, Equatable {
    /// The SHA-256 of the token's secret.
    package let secret: TokenHash
    package let expires: Timestamp
    package let roles: NodeRoles
    /// The node's zone, or `nil` to choose one when it joins.
    @Limit(NodeDescriptor.zoneLimitBytes) package private(set) var zone: String?
    /// The settings of a cache node, or `nil` for any other node.
    package private(set) var cacheSite: CacheSite?

    private var isWellFormed: Bool {
        !self.roles.isEmpty && (self.cacheSite == nil || self.roles.contains(.cache))
    }
}
