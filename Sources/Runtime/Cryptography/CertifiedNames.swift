internal import COpenSSL

/// The host names that a certificate is valid for.
package struct CertifiedNames: Sendable {
    private let certificate: CertificateHandle

    /// Reads the names of the first certificate in `pair`.
    ///
    /// - Throws: `CertificateError` if there is no readable certificate.
    package init(_ pair: CertifiedKey) throws(CertificateError) {
        guard let certificate = try PEM.certificates(in: pair.certificatePEM).first else {
            throw .unreadable(what: "certificate", reason: "none found")
        }
        self.certificate = certificate
    }

    /// Returns whether the certificate lists exactly this host. Wildcards don't match.
    package func contains(_ host: String) -> Bool {
        X509_check_host(
            self.certificate.pointer, host, host.utf8.count,
            UInt32(X509_CHECK_FLAG_NO_WILDCARDS), nil) == 1
    }
}
