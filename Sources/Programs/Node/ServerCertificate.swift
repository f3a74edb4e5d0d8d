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
        let named: (pair: CertifiedKey, chain: CertificateChain)?
        let security: TLSChannelSecurity

        init(_ pair: CertifiedKey, named: CertifiedKey? = nil) throws(CertificateError) {
            self.pair = pair
            self.chain = try CertificateChain(pem: pair.certificatePEM)
            self.named = try named.map { pair throws(CertificateError) in
                (pair, try CertificateChain(pem: pair.certificatePEM))
            }
            self.security = try TLSChannelSecurity.https(certificate: pair, named: named)
        }
    }

    private let current: Mutex<Current>
    /// Serializes replacements, which take too long for the lock that handshakes need.
    private let replacing = Mutex<Void>(())
    private let heldUntil = Mutex<Instant?>(nil)
    private let queue: HandshakeQueue?

    package init(_ pair: CertifiedKey, queue: HandshakeQueue? = nil) throws(CertificateError) {
        self.queue = queue
        self.current = Mutex(try Current(pair))
    }

    var pair: CertifiedKey { self.current.withLock { $0.pair } }
    var chain: CertificateChain { self.current.withLock { $0.chain } }
    /// The certificate from ACME, which only clients that ask for its name get.
    var namedChain: CertificateChain? { self.current.withLock { $0.named?.chain } }

    /// Whether a certificate is valid for a host name.
    package func names(_ host: String) -> Bool {
        self.chain.contains(host) || self.namedChain?.contains(host) == true
    }

    /// Installs a certificate, and returns `false` if it is already the current one.
    ///
    /// - Throws: `CertificateError` if the pair is invalid. The current certificate stays in use.
    package func replace(with pair: CertifiedKey) throws(CertificateError) -> Bool {
        guard self.current.withLock({ $0.pair }) != pair else { return false }
        try self.replacing.withLock { _ throws(CertificateError) in
            let renewed = try Current(pair, named: self.current.withLock { $0.named?.pair })
            self.current.withLock { $0 = renewed }
        }
        return true
    }

    /// Installs or removes the certificate from ACME. Throws as `replace(with:)` does.
    func replace(named: CertifiedKey?) throws(CertificateError) {
        try self.replacing.withLock { _ throws(CertificateError) in
            let renewed = try Current(self.pair, named: named)
            self.current.withLock { $0 = renewed }
        }
    }

    /// Delays handshakes until a time, or with `nil` no longer.
    ///
    /// A starting node has yet to load the certificate from ACME, and would show clients another.
    func holdHandshakes(until end: Instant?) { self.heldUntil.withLock { $0 = end } }

    package func secure(
        _ stream: any ByteStream, as role: ChannelRole, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        while let end = self.heldUntil.withLock({ $0 }), stream.loop.now < min(end, deadline) {
            do { try await stream.loop.sleep(for: .milliseconds(20)) } catch { break }
        }
        let security = self.current.withLock { $0.security }.queued(in: self.queue)
        return try await security.secure(stream, as: role, deadline: deadline)
    }
}
