import Primitives
import Wire

/// The certificate that is wanted, and from whom.
@Wire public struct ACMETarget: WireMessage, Equatable {
    public static let letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

    /// In lower case, or empty if no certificate is wanted.
    @Limit(ConfigField.maxTextBytes) public var host: String = ""
    @Limit(ConfigField.maxTextBytes) public var directory: String = ACMETarget.letsEncrypt
    @Limit(ConfigField.maxTextBytes) public var contact: String = ""
    /// Counts the changes of the settings, each of which ends a backoff.
    public var revision: UInt64 = 0
}

/// A certificate and the progress of its next order: a row of group 0, or a cache node's file. See
/// `ops/design/certificates.md`.
@Wire public struct ACMEState: WireMessage, Equatable {
    public static let maxChainBytes = 32 << 10
    public static let maxReasonBytes = 640

    @Wire public struct Certificate: WireMessage, Equatable {
        public let target: ACMETarget
        @Limit(ACMEState.maxChainBytes) public let chainPEM: String
        /// When two thirds of its lifetime have passed.
        public let renewal: Timestamp
        public let expiry: Timestamp
    }

    /// The last of the consecutive failures. Its times are by the CA's clock, if that was known.
    @Wire public struct Failure: WireMessage, Equatable {
        public var count: UInt32
        /// In printable ASCII.
        @Limit(ACMEState.maxReasonBytes) public let reason: String
        public let time: Timestamp
        public var retry: Timestamp
        /// Whether an earlier attempt would run into the CA's limits.
        public let isBinding: Bool
    }

    /// The number of changes so far.
    public var revision: UInt64 = 0
    public var isEnabled = false
    /// The last target that had a host.
    public var target: ACMETarget = ACMETarget()
    /// It is kept while ACME is off, so that turning it on again orders nothing.
    public var certificate: Certificate? = nil
    @Limit(2_048) public var orderURL: String? = nil
    /// The answer to the order's challenge (RFC 8555 §8.1). It is public.
    @Limit(512) public var keyAuthorization: String? = nil
    public var failure: Failure? = nil
    /// Whether a removed node had the certificate's key.
    public var isKeyExposed = false
    /// Whether a removed node could read all keys.
    public var isAccountExposed = false
    /// The private keys in one envelope. It is empty on a cache node, and outside meta nodes.
    @Limit(CatalogLimits.wrappedBytes) public var wrappedKeys: [UInt8] = []

    /// Why the certificate can't be ordered or renewed, if that is so.
    public var problem: String? { self.isEnabled ? self.failure?.reason : nil }
}
