internal import COpenSSL

/// An ECDSA key on P-256 that signs JSON (RFC 7515) and certificate requests.
///
/// Methods throw a `CertificateError` if the key is unreadable or OpenSSL fails.
public struct P256PrivateKey: Sendable {
    private static let scalarBytes = 32

    private let key: KeyHandle
    /// The public key, as a SubjectPublicKeyInfo in DER (RFC 5280 §4.1.2.7).
    public let publicKey: [UInt8]

    /// Generates a key, and returns it in PEM.
    public static func generatePEM() throws(CertificateError) -> String {
        try PEM.text(of: CertificateBuilder.makeKey())
    }

    /// Reads a key that `generatePEM` returned.
    public init(pem: String) throws(CertificateError) {
        self.key = try PEM.privateKey(in: pem)
        self.publicKey = DER.encode(self.key.pointer, i2d_PUBKEY)
    }

    /// The coordinates of the public key, as a JWK has them (RFC 7518 §6.2.1).
    public var point: (x: [UInt8], y: [UInt8]) {
        let both = self.publicKey.suffix(2 * Self.scalarBytes)
        return (Array(both.prefix(Self.scalarBytes)), Array(both.suffix(Self.scalarBytes)))
    }

    /// Returns the ES256 signature: R and S with 32 bytes each (RFC 7518 §3.4).
    public func sign(_ message: [UInt8]) throws(CertificateError) -> [UInt8] {
        OpenSSLRandom.reseed()
        let context = EVP_MD_CTX_new()
        defer { EVP_MD_CTX_free(context) }
        var count = Int(EVP_PKEY_get_size(self.key.pointer))
        var der = [UInt8](repeating: 0, count: count)
        guard EVP_DigestSignInit(context, nil, EVP_sha256(), nil, self.key.pointer) == 1,
            EVP_DigestSign(context, &der, &count, message, message.count) == 1
        else { throw .lastError(from: "EVP_DigestSign") }
        let signature = der.withUnsafeBufferPointer { buffer in
            var cursor = buffer.baseAddress
            return d2i_ECDSA_SIG(nil, &cursor, count)
        }
        guard let signature else { throw .lastError(from: "d2i_ECDSA_SIG") }
        defer { ECDSA_SIG_free(signature) }
        return [ECDSA_SIG_get0_r(signature), ECDSA_SIG_get0_s(signature)].flatMap { number in
            var bytes = [UInt8](repeating: 0, count: Self.scalarBytes)
            BN_bn2binpad(number, &bytes, Int32(Self.scalarBytes))
            return bytes
        }
    }

    /// Returns a certificate request in DER (RFC 2986). It has no subject, because a common name
    /// is limited to 64 bytes.
    public func certificateRequest(for host: String) throws(CertificateError) -> [UInt8] {
        let names = try CertificateAuthority.alternativeNames([host]).joined()
        OpenSSLRandom.reseed()
        let (request, extensions) = (X509_REQ_new(), OPENSSL_sk_new_null())
        let made = X509V3_EXT_conf_nid(nil, nil, NID_subject_alt_name, "critical," + names)
        defer {
            X509_EXTENSION_free(made)
            OPENSSL_sk_free(extensions)
            X509_REQ_free(request)
        }
        guard let request, let made, OPENSSL_sk_push(extensions, UnsafeRawPointer(made)) == 1,
            X509_REQ_add_extensions(request, extensions) == 1,
            X509_REQ_set_pubkey(request, self.key.pointer) == 1,
            X509_REQ_sign(request, self.key.pointer, EVP_sha256()) > 0
        else { throw .lastError(from: "X509_REQ_sign") }
        return DER.encode(request, i2d_X509_REQ)
    }

}
