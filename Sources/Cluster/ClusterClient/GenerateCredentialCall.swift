import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Asks for a new credential. It grants nothing until an authorized command stores it in the
/// catalog.
@Wire package struct GenerateCredentialRequest: LeaderCall {
    package typealias Answer = GeneratedCredential
    package static let kind = MetaCallKind.generateCredential

    @Label("_") package let credential: NewCredential
}

/// The kind and name of a credential to generate.
@Wire package enum NewCredential: WireMessage, Equatable {
    @Tag(1) case accessKey(AccessKeyID)
    /// An Ed25519 key pair.
    @Tag(2) @Limit(CatalogLimits.urlKeyIDBytes.upperBound) case urlKey(id: String)
    /// An existing secret to wrap, from an authenticator app, the configuration or a backup.
    @Tag(3) @Limit(2_048) case existing(SecretLocation, secret: [UInt8])
}

/// A new credential: its wrapped secret, and the part that the caller may see.
@Wire package struct GeneratedCredential: WireMessage, Equatable {
    /// The secret, wrapped by the current master key.
    @Limit(CatalogLimits.wrappedBytes) package let wrapped: [UInt8]
    /// What the caller may see: an access key's secret in ASCII, or a URL signing key's public
    /// half.
    @Limit(256) package let revealed: [UInt8]
}
