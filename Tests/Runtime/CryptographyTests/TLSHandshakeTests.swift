import Cryptography
import IORuntime
import MemoryIO
import Primitives
import Testing

@Suite struct TLSHandshakeTests {
    private let ours: TLSFixture
    private let theirs: TLSFixture

    init() throws {
        self.ours = try TLSFixture(clusterByte: 0xaa)
        self.theirs = try TLSFixture(clusterByte: 0xbb)
    }

    @Test func `two nodes of a cluster authenticate each other`() throws {
        let handshake = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect(try handshake.client.get().peer == .node(NodeID(2), cluster: self.ours.cluster))
        #expect(try handshake.server.get().peer == .node(NodeID(1), cluster: self.ours.cluster))
    }

    @Test(arguments: [NodeRoles.all, .store, [.meta, .edge], .cache, []])
    func `a peer learns the roles in a certificate`(roles: NodeRoles) throws {
        let handshake = Handshake(
            try self.ours.peers(identity: self.ours.node(1, roles: roles)),
            as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect(try handshake.server.get().peer.roles == roles)
    }

    @Test func `a certificate that combines the cache role with another is rejected`() throws {
        let handshake = Handshake(
            try self.ours.peers(identity: self.ours.node(1, roles: [.cache, .edge])),
            as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect(
            handshake.serverError == .insecure("peer certificate rejected: not a node certificate"))
    }

    @Test func `an unexpected node is rejected, and both sides learn why`()
        throws
    {
        let handshake = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(3)), with: try self.ours.peers(2))
        #expect(
            handshake.clientError
                == .insecure("peer certificate rejected: issued for node 2, not 3"))
        #expect(
            handshake.serverError
                == .insecure("the peer aborted the connection: sslv3 alert bad certificate"))
        #expect(handshake.streams.client.isClosed && handshake.streams.server.isClosed)
    }

    @Test func `a node of another cluster is refused`() throws {
        let handshake = Handshake(
            try self.theirs.peers(1), as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect(handshake.reasons.contains("certificate rejected"), "\(handshake.reasons)")
        #expect(handshake.reasons.contains("unknown certificate authority"), "\(handshake.reasons)")
    }

    @Test func `a client of another cluster is refused by the server`() throws {
        // The client trusts our CA, but its own certificate comes from another.
        let client = try TLSChannelSecurity.peers(
            identity: try self.theirs.node(1), authority: self.ours.authority.pem.certificatePEM,
            cluster: self.ours.cluster, now: { TLSFixture.today }, isRevoked: { _ in false })
        let handshake = Handshake(
            client, as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect("\(String(describing: handshake.serverError))".contains("certificate rejected"))
    }

    @Test
    func `a certificate of an authority that is trusted but names another cluster is refused`()
        throws
    {
        let both =
            self.ours.authority.pem.certificatePEM + self.theirs.authority.pem.certificatePEM
        let client = try TLSChannelSecurity.peers(
            identity: try self.ours.node(1), authority: both, cluster: self.ours.cluster,
            now: { TLSFixture.today }, isRevoked: { _ in false })
        let server = try TLSChannelSecurity.peers(
            identity: try self.theirs.node(2), authority: both, cluster: self.theirs.cluster,
            now: { TLSFixture.today }, isRevoked: { _ in false })
        let handshake = Handshake(client, as: .client(of: NodeID(2)), with: server)
        #expect("\(String(describing: handshake.clientError))".contains("issued for cluster bbbb"))
    }

    @Test func `an expired certificate is refused`() throws {
        let longAgo = TLSFixture.today + (.zero - CertificateAuthority.issuedValidity)
        let old = try self.ours.node(2, at: longAgo + .seconds(-60))
        let handshake = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(2)),
            with: try self.ours.peers(identity: old))
        #expect("\(String(describing: handshake.clientError))".contains("expired"))
    }

    @Test func `a certificate is backdated by exactly an hour`() throws {
        let soon = try self.ours.node(2, at: TLSFixture.today + .seconds(3_500))
        let later = try self.ours.node(2, at: TLSFixture.today + .seconds(3_700))
        let early = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(2)),
            with: try self.ours.peers(identity: soon))
        #expect(early.clientError == nil)
        let tooEarly = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(2)),
            with: try self.ours.peers(identity: later))
        #expect("\(String(describing: tooEarly.clientError))".contains("not yet valid"))
    }

    @Test func `a revoked node is refused in both directions`() throws {
        let server = try self.ours.peers(2, revoked: [NodeID(1)])
        let accepting = Handshake(try self.ours.peers(1), as: .client(of: NodeID(2)), with: server)
        #expect(
            accepting.serverError
                == .insecure(
                    "peer certificate rejected: node 1 is revoked"))
        let client = try self.ours.peers(1, revoked: [NodeID(2)])
        let connecting = Handshake(
            client, as: .client(of: NodeID(2)), with: try self.ours.peers(2))
        #expect("\(String(describing: connecting.clientError))".contains("node 2 is revoked"))
    }

    @Test func `a client without a certificate is refused where nodes are expected`() throws {
        let client = try TLSChannelSecurity.https(
            trust: .authorities(self.ours.authority.pem.certificatePEM))
        let https = try self.ours.authority.issueServer(names: ["localhost"], now: TLSFixture.today)
        let handshake = Handshake(
            client, as: .clientOfHost("localhost"), with: try self.ours.peers(identity: https))
        #expect("\(String(describing: handshake.serverError))".contains("sent no certificate"))
    }

    @Test func `an HTTPS certificate is not accepted as a node's`() throws {
        let https = try self.ours.authority.issueServer(
            names: ["127.0.0.1", "localhost"], now: TLSFixture.today)
        let handshake = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(2)),
            with: try self.ours.peers(identity: https))
        #expect(
            "\(String(describing: handshake.clientError))".contains("not a node certificate")
        )
    }

    @Test(arguments: [
        ("localhost", true), ("127.0.0.1", true), ("edge.example", true), ("EDGE.example", true),
        ("::1", true), ("other.example", false), ("127.0.0.2", false), ("edge.example.org", false),
    ])
    func `an HTTPS server is verified by host name or address`(host: String, isKnown: Bool) throws {
        let certificate = try self.ours.authority.issueServer(
            names: ["127.0.0.1", "::1", "localhost", "edge.example"], now: TLSFixture.today)
        let server = try TLSChannelSecurity.https(certificate: certificate)
        let client = try TLSChannelSecurity.https(
            trust: .authorities(self.ours.authority.pem.certificatePEM))
        let handshake = Handshake(client, as: .clientOfHost(host), with: server)
        #expect((handshake.clientError == nil) == isKnown, "\(handshake.reasons)")
        if isKnown { #expect(try handshake.server.get().peer == .anonymous) }
    }

    @Test(arguments: [
        ("files.example", true), ("FILES.example", true), ("node1", false), ("127.0.0.1", false),
    ])
    func `a server chooses its certificate by the name that the client asks for`(
        host: String, isNamed: Bool
    ) throws {
        let (now, other) = (TLSFixture.today, try TLSFixture(clusterByte: 9).authority)
        let server = try TLSChannelSecurity.https(
            certificate: try self.ours.authority.issueServer(
                names: ["127.0.0.1", "node1"], now: now),
            named: try other.createIntermediate(now: now).issueServer(
                names: ["files.example"], now: now))
        let root = isNamed ? other : self.ours.authority
        let client = try TLSChannelSecurity.https(trust: .authorities(root.pem.certificatePEM))
        let handshake = Handshake(client, as: .clientOfHost(host), with: server)
        #expect(handshake.clientError == nil, "\(handshake.reasons)")
    }

    @Test func `the system's trust store does not trust the cluster CA`() throws {
        let certificate = try self.ours.authority.issueServer(
            names: ["localhost"], now: TLSFixture.today)
        let server = try TLSChannelSecurity.https(certificate: certificate)
        let handshake = Handshake(
            try TLSChannelSecurity.https(), as: .clientOfHost("localhost"), with: server)
        #expect("\(String(describing: handshake.clientError))".contains("certificate rejected"))
    }

    @Test(arguments: ["GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "\u{0}\u{0}\u{0}\u{1}hello"])
    func `a client that speaks plain text is refused`(text: String) throws {
        let loop = MemoryLoop()
        let streams = MemoryStream.pair(loop, capacity: 65_536)
        let security = try self.ours.peers(1)
        let result = Box<Result<any SecureChannel, StreamError>?>(nil)
        try loop.run {
            do throws(StreamError) {
                try await streams.client.write(Array(text.utf8), by: loop.now + .seconds(1))
            } catch { Issue.record(error) }
            result.value = await Handshake.secure(streams.server, as: .server, security)
        }
        guard case .failure(.insecure(let reason)) = result.value else {
            Issue.record("\(String(describing: result.value))")
            return
        }
        #expect(reason.contains("does not use a supported TLS version"))
        #expect(streams.server.isClosed)
    }

    @Test func `a silent client times out`() throws {
        let loop = MemoryLoop()
        let streams = MemoryStream.pair(loop, capacity: 65_536)
        let security = try self.ours.peers(1)
        let result = Box<Result<any SecureChannel, StreamError>?>(nil)
        try loop.run {
            result.value = await Handshake.secure(streams.server, as: .server, security)
        }
        guard case .failure(.deadlineExceeded) = result.value else {
            Issue.record("\(String(describing: result.value))")
            return
        }
    }

    @Test func `a CA round-trips through PEM and issues valid certificates`() throws {
        let again = try CertificateAuthority(self.ours.authority.pem)
        #expect(again.cluster == self.ours.cluster)
        let identity = try again.issue(
            node: NodeID(7), roles: .all, now: TLSFixture.today)
        let handshake = Handshake(
            try self.ours.peers(1), as: .client(of: NodeID(7)),
            with: try self.ours.peers(identity: identity))
        #expect(handshake.clientError == nil)
    }

    @Test func `invalid CA files are rejected`() throws {
        let node = try self.ours.node(1)
        #expect(throws: CertificateError.notAnAuthority) { try CertificateAuthority(node) }
        let mixed = CertifiedKey(
            certificatePEM: self.ours.authority.pem.certificatePEM,
            keyPEM: self.theirs.authority.pem.keyPEM)
        #expect(throws: CertificateError.keyMismatch) { try CertificateAuthority(mixed) }
        let empty = CertifiedKey(certificatePEM: "", keyPEM: "")
        #expect(throws: CertificateError.self) { try CertificateAuthority(empty) }
    }

    @Test(arguments: ["", "a,URI:holdfast://x", "a b", "1.2.3.4,IP:5.6.7.8", "a\nb", "é.example"])
    func `a name that could inject another name is rejected`(name: String) {
        #expect(throws: CertificateError.badName(name)) {
            try self.ours.authority.issueServer(names: [name], now: TLSFixture.today)
        }
    }
}
