import Primitives
import Wire

/// A stored S3 credential. Its secret is wrapped by the master key, which only meta nodes have.
@Wire public struct AccessKey: WireMessage, Equatable {
    public let id: AccessKeyID
    public let owner: OwnerID
    public internal(set) var state: AccessKeyState
    @Limit(CatalogLimits.wrappedBytes) public internal(set) var wrappedSecret: [UInt8]
    /// The owner's `User.keyEpoch` when the key was created, or 0 if the owner wasn't a user.
    public private(set) var epoch: UInt32 = 0
    /// The key's limits, or `nil` if it has all of its owner's rights.
    public private(set) var scope: KeyScope?

    public var withoutSecret: AccessKey { self.with(\.wrappedSecret, []) }
}

/// Whether an access key can be used. Raw values never change.
public enum AccessKeyState: UInt8, WireMessage {
    case active = 1
    /// Requests signed with the key are refused.
    case disabled = 2
}

/// A key pair that signs URLs. Edges get only the public key.
@Wire public struct URLKey: WireMessage, Equatable {
    /// The ID by which signed URLs refer to the key: 1 to 64 visible characters.
    @Limit(CatalogLimits.urlKeyIDBytes) public let id: String
    public let algorithm: URLKeyAlgorithm
    @Limit(CatalogLimits.publicKeyBytes) public let publicKey: [UInt8]
    /// The private key, wrapped by the master key. It is empty if it was omitted from an answer, or
    /// if an owner supplied the key.
    @Limit(CatalogLimits.wrappedBytes) public internal(set) var wrappedPrivateKey: [UInt8]
    /// The scope of an owner-supplied key. It is `nil` for the cluster's keys, whose URLs carry a
    /// policy issued by the cluster.
    public private(set) var grant: URLKeyGrant?

    public var withoutPrivateKey: URLKey { self.with(\.wrappedPrivateKey, []) }

    /// The public key without the names of its owner, buckets and folders, for cache nodes.
    public var anonymized: URLKey {
        var key = self.withoutPrivateKey
        key.grant = self.grant.flatMap { grant in
            OwnerID("anonymous").flatMap { URLKeyGrant(owner: $0, onlySHA256: grant.onlySHA256) }
        }
        return key
    }
}

/// The signature algorithm of a URL signing key. Raw values never change.
public enum URLKeyAlgorithm: UInt8, WireMessage {
    /// The public key is 32 raw bytes (RFC 8032).
    case ed25519 = 1
    /// PKCS #1 v1.5. The public key is a DER SubjectPublicKeyInfo (RFC 5280 §4.1.2.7).
    case rsa = 2
    /// The public key is encoded as for `rsa`.
    case ecdsaP256 = 3
}
