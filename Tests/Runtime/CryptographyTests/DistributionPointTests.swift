import COpenSSL
import Cryptography
import IORuntime
import Primitives
import Testing

/// Certificates whose CRL distribution points OpenSSL is slow to verify (CVE-2026-35189).
@Suite struct DistributionPointTests {
    /// A point whose name, `CN=a`, is relative to the issuer (RFC 5280 §4.2.1.13), in DER.
    private static let relative = "300ea00ca10a300806035504030c0161"
    /// A point with the URI `http://a.b`, in DER.
    private static let absolute = "3010a00ea00c860a687474703a2f2f612e62"
    private static let refusal = StreamError.insecure(
        "peer certificate rejected: too many CRL distribution points with relative names")

    private let fixture: TLSFixture

    init() throws { self.fixture = try TLSFixture(clusterByte: 0xaa) }

    /// Adds 8 to 14 copies of a distribution point to a certificate, which the root signs again.
    private func adding(_ count: Int, of point: String, to identity: CertifiedKey) throws -> String
    {
        let (input, output) = (BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()))
        BIO_puts(input, identity.certificatePEM + self.fixture.authority.pem.keyPEM)
        let certificate = PEM_read_bio_X509(input, nil, nil, nil)
        let key = PEM_read_bio_PrivateKey(input, nil, nil, nil)
        let points = String(repeating: point, count: count)
        let value = "DER:3081" + String(points.utf8.count / 2, radix: 16) + points
        let added = X509V3_EXT_conf_nid(nil, nil, NID_crl_distribution_points, value)
        defer {
            X509_EXTENSION_free(added)
            EVP_PKEY_free(key)
            X509_free(certificate)
            BIO_free(input)
            BIO_free(output)
        }
        try #require(X509_add_ext(certificate, added, -1) == 1)
        try #require(X509_sign(certificate, key, EVP_sha256()) > 0)
        PEM_write_bio_X509(output, certificate)
        var text = [UInt8](repeating: 0, count: 4_096)
        let size = Int(BIO_read(output, &text, 4_096))
        return String(decoding: text[..<size], as: UTF8.self)
    }

    @Test(arguments: [(8, true, true), (9, true, false), (9, false, true)])
    func `a node accepts only a few relative names`(
        count: Int, isRelative: Bool, isAccepted: Bool
    ) throws {
        let node = try self.fixture.node(1)
        let pem = try self.adding(count, of: isRelative ? Self.relative : Self.absolute, to: node)
        let handshake = Handshake(
            try self.fixture.peers(identity: .init(certificatePEM: pem, keyPEM: node.keyPEM)),
            as: .client(of: NodeID(2)), with: try self.fixture.peers(2))
        #expect(handshake.serverError == (isAccepted ? nil : Self.refusal))
    }

    @Test func `an HTTPS client counts the relative names of the whole chain`() throws {
        let host = try self.fixture.authority.issueServer(names: ["a"], now: TLSFixture.today)
        let chain = try [host, self.fixture.node(1)].map {
            try self.adding(8, of: Self.relative, to: $0)
        }
        let handshake = Handshake(
            try .https(trust: .authorities(self.fixture.authority.pem.certificatePEM)),
            as: .clientOfHost("a"),
            with: try .https(
                certificate: .init(certificatePEM: chain.joined(), keyPEM: host.keyPEM)))
        #expect(handshake.clientError == Self.refusal)
    }
}
