internal import COpenSSL
public import Primitives

/// A certificate and the intermediates that follow it, parsed but not verified.
public struct CertificateChain: Sendable {
    /// There is at least one.
    private let certificates: [CertificateHandle]

    /// - Throws: `CertificateError` if there is no readable certificate.
    public init(pem: String) throws(CertificateError) {
        self.certificates = try PEM.certificates(in: pem)
    }

    private var first: OpaquePointer { self.certificates[0].pointer }

    public var validity: ClosedRange<Timestamp> { X509Fields.validity(of: self.first) }

    /// The certified key, as a SubjectPublicKeyInfo in DER (RFC 5280 §4.1.2.7).
    public var publicKey: [UInt8] { X509Fields.publicKey(of: self.first) }

    /// The rank of the issuing intermediate, or `nil` if the chain has none.
    public var intermediateRank: IntermediateRank? {
        self.certificates.dropFirst().first.map { IntermediateRank(of: $0.pointer) }
    }

    /// Returns whether the chain's last certificate is signed with the key of `root`.
    public func ends(at root: CertificateChain) -> Bool {
        defer { OpenSSLErrors.clear() }
        return X509_verify(self.certificates.last?.pointer, X509_get0_pubkey(root.first)) == 1
    }

    /// Whether each certificate is signed with the key of the next one.
    public var isLinked: Bool {
        defer { OpenSSLErrors.clear() }
        return zip(self.certificates, self.certificates.dropFirst()).allSatisfy {
            X509_verify($0.pointer, X509_get0_pubkey($1.pointer)) == 1
        }
    }

    /// Returns whether the certificate lists exactly this host name. Wildcards don't match.
    public func contains(_ host: String) -> Bool {
        X509_check_host(
            self.first, host, host.utf8.count, UInt32(X509_CHECK_FLAG_NO_WILDCARDS), nil) == 1
    }

    /// Returns whether the certificate lists this host name or IP address.
    public func isValid(for host: String) -> Bool {
        defer { OpenSSLErrors.clear() }
        return self.contains(host) || X509_check_ip_asc(self.first, host, 0) == 1
    }
}

/// Reads the fields of a certificate that may come from anybody.
enum X509Fields {
    /// Returns the validity period. A malformed one lies in the past.
    static func validity(of certificate: OpaquePointer?) -> ClosedRange<Timestamp> {
        let epoch = ASN1_TIME_set(nil, 0)
        defer { ASN1_TIME_free(epoch) }
        func timestamp(_ time: UnsafePointer<ASN1_TIME>?) -> Timestamp {
            var (days, seconds): (Int32, Int32) = (0, 0)
            if ASN1_TIME_diff(&days, &seconds, epoch, time) != 1 { OpenSSLErrors.clear() }
            return Timestamp(milliseconds: (Int64(days) * 86_400 + Int64(seconds)) * 1_000)
        }
        let end = timestamp(X509_get0_notAfter(certificate))
        return min(timestamp(X509_get0_notBefore(certificate)), end)...end
    }

    /// Returns the SubjectPublicKeyInfo in DER, or no bytes if the key is unreadable.
    static func publicKey(of certificate: OpaquePointer?) -> [UInt8] {
        DER.encode(X509_get0_pubkey(certificate), i2d_PUBKEY)
    }

    /// Returns the certificates of a `STACK_OF(X509)`, which still owns them.
    static func certificates(in stack: OpaquePointer?) -> [OpaquePointer?] {
        (0..<max(0, OPENSSL_sk_num(stack))).map { OpaquePointer(OPENSSL_sk_value(stack, $0)) }
    }
}
