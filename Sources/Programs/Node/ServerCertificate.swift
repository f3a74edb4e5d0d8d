import Cryptography
import IORuntime
import Primitives
import Synchronization

/// The certificate of the HTTPS listener, which can be replaced at run time. New handshakes use the
/// replacement, and established connections are unaffected.
package final class ServerCertificate: ChannelSecurity {
    private struct Current {
        let pair: CertifiedKey
        let chain: CertificateChain
        let security: TLSChannelSecurity

        init(_ pair: CertifiedKey) throws(CertificateError) {
            self.pair = pair
            self.chain = try CertificateChain(pem: pair.certificatePEM)
            self.security = try TLSChannelSecurity.https(certificate: pair)
        }
    }

    private let current: Mutex<Current>
    private let queue: HandshakeQueue?

    package init(_ pair: CertifiedKey, queue: HandshakeQueue? = nil) throws(CertificateError) {
        self.queue = queue
        self.current = Mutex(try Current(pair))
    }

    var pair: CertifiedKey { self.current.withLock { $0.pair } }
    var chain: CertificateChain { self.current.withLock { $0.chain } }

    /// Whether the certificate is valid for a host name.
    package func names(_ host: String) -> Bool { self.chain.contains(host) }

    /// Installs a certificate, and returns `false` if it is already the current one.
    ///
    /// - Throws: `CertificateError` if the pair is invalid. The current certificate stays in use.
    package func replace(with pair: CertifiedKey) throws(CertificateError) -> Bool {
        guard self.current.withLock({ $0.pair }) != pair else { return false }
        let renewed = try Current(pair)
        self.current.withLock { $0 = renewed }
        return true
    }

    package func secure(
        _ stream: any ByteStream, as role: ChannelRole, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        let security = self.current.withLock { $0.security }.queued(in: self.queue)
        return try await security.secure(stream, as: role, deadline: deadline)
    }
}
