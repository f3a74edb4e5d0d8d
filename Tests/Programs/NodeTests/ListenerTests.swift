import Cryptography
import IORuntime
import Node
import Primitives
import Testing

@Suite struct ListenerTests {
    @Test func `a renewed certificate is installed, and a partial renewal is ignored`()
        throws
    {
        let identities = try newCluster(["a", "a", "b"]).identities
        let (old, new) = (identities[0].server, identities[1].server)
        let certificate = try ServerCertificate(old)
        #expect(try !certificate.replace(with: old))
        let half = CertifiedKey(certificatePEM: new.certificatePEM, keyPEM: old.keyPEM)
        #expect(throws: CertificateError.keyMismatch) { try certificate.replace(with: half) }
        let torn = CertifiedKey(certificatePEM: "", keyPEM: new.keyPEM)
        #expect(throws: CertificateError.self) { try certificate.replace(with: torn) }
        #expect(try !certificate.replace(with: old), "the current one stays")
        #expect(try certificate.replace(with: new))
        #expect(try !certificate.replace(with: new))
    }

    /// The admin port is unauthenticated, so it follows the same rule as plain HTTP.
    @Test(arguments: [
        ("127.0.0.1", false, "127.0.0.1"), ("127.0.0.1", true, "127.0.0.1"), ("::1", false, "::1"),
        ("10.1.2.3", false, "127.0.0.1"), ("10.1.2.3", true, "10.1.2.3"),
        ("fd00::7", false, "127.0.0.1"),
    ])
    func `plain HTTP and admin listen on loopback unless they are exposed`(
        host: String, isAnywhere: Bool, clearHost: String
    ) {
        let plan = NewCluster.NodePlan(
            node: NodeID(3), zone: "a", host: host, base: 9_000, exposesHTTP: isAnywhere,
            exposesAdmin: false)
        #expect(plan.edge == SocketAddress(host: clearHost, port: 9_003))
        #expect(plan.https == SocketAddress(host: host, port: 9_403))
        #expect(plan.peer == SocketAddress(host: host, port: 9_203))
        #expect(
            plan.admin
                == SocketAddress(host: plan.https.isLoopback ? host : "127.0.0.1", port: 9_103))
        let open = NewCluster.NodePlan(
            node: NodeID(3), zone: "a", host: host, base: 9_000, exposesHTTP: false,
            exposesAdmin: isAnywhere)
        #expect(open.admin == SocketAddress(host: clearHost, port: 9_103))
    }
}
