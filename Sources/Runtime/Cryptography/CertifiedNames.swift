internal import COpenSSL
internal import Primitives

/// The hosts that a certificate names.
package struct CertifiedNames: Sendable {
    private let certificate: CertificateHandle

    /// - Parameter pair: of several certificates the first counts.
    package init(_ pair: CertifiedKey) throws(CertificateError) {
        guard let certificate = try PEM.certificates(in: pair.certificatePEM).first else {
            throw .unreadable(what: "certificate", reason: "none found")
        }
        self.certificate = certificate
    }

    /// Whether the certificate names this very host. Wildcards stand for others and don't count.
    package func contains(_ host: String) -> Bool {
        X509_check_host(
            self.certificate.pointer, host, host.utf8.count,
            UInt32(X509_CHECK_FLAG_NO_WILDCARDS), nil) == 1
    }
}
