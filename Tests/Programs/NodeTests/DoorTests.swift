import Cryptography
import IORuntime
import Node
import Primitives
import Testing

@Suite struct DoorTests {
    @Test func `a renewed certificate takes over, and a half done renewal changes nothing`()
        throws
    {
        let identities = try newCluster(["a", "a", "b"]).identities
        let (old, new) = (identities[0].door, identities[1].door)
        let door = try ServerCertificate(old)
        #expect(try !door.replace(with: old))
        let half = CertifiedKey(certificatePEM: new.certificatePEM, keyPEM: old.keyPEM)
        #expect(throws: CertificateError.keyMismatch) { try door.replace(with: half) }
        let torn = CertifiedKey(certificatePEM: "", keyPEM: new.keyPEM)
        #expect(throws: CertificateError.self) { try door.replace(with: torn) }
        #expect(try !door.replace(with: old), "the one in force stays")
        #expect(try door.replace(with: new))
        #expect(try !door.replace(with: new))
    }

    /// The admin port answers whoever reaches it, so that it keeps to the same rule.
    @Test(arguments: [
        ("127.0.0.1", false, "127.0.0.1"), ("127.0.0.1", true, "127.0.0.1"), ("::1", false, "::1"),
        ("10.1.2.3", false, "127.0.0.1"), ("10.1.2.3", true, "10.1.2.3"),
        ("fd00::7", false, "127.0.0.1"),
    ])
    func `clear HTTP and admin stay on the machine unless they are wanted elsewhere`(
        host: String, isAnywhere: Bool, clearHost: String
    ) {
        let plan = NewCluster.NodePlan(
            node: NodeID(3), zone: "a", host: host, base: 9_000, isPlainAnywhere: isAnywhere,
            isAdminAnywhere: false)
        #expect(plan.edge == SocketAddress(host: clearHost, port: 9_003))
        #expect(plan.https == SocketAddress(host: host, port: 9_403))
        #expect(plan.peer == SocketAddress(host: host, port: 9_203))
        #expect(
            plan.admin
                == SocketAddress(host: plan.https.isLoopback ? host : "127.0.0.1", port: 9_103))
        let open = NewCluster.NodePlan(
            node: NodeID(3), zone: "a", host: host, base: 9_000, isPlainAnywhere: false,
            isAdminAnywhere: isAnywhere)
        #expect(open.admin == SocketAddress(host: clearHost, port: 9_103))
    }
}
