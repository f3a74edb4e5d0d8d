import Cryptography
import IORuntime
import Primitives
import Testing

@Suite struct IntermediateTests {
    private let ours: TLSFixture
    private let intermediate: CertificateAuthority
    private let now = TLSFixture.today

    init() throws {
        self.ours = try TLSFixture(clusterByte: 0xaa)
        self.intermediate = try self.ours.authority.createIntermediate(now: TLSFixture.today)
    }

    /// Returns why `server` rejects `client`, or an empty text.
    private func rejection(
        of client: CertifiedKey, by server: CertifiedKey? = nil, after span: Duration = .zero
    ) throws -> String {
        let time = self.now + span
        let former = try self.intermediate.issue(node: NodeID(1), roles: .all, now: self.now)
        let handshake = Handshake(
            try self.ours.peers(identity: client, at: time), as: .client(of: NodeID(1)),
            with: try self.ours.peers(
                identity: server ?? self.ours.node(1), at: time, replacing: former))
        return handshake.serverError.map { "\($0)" } ?? ""
    }

    @Test func `an intermediate certifies nodes, but no operator`() throws {
        let node = try self.intermediate.issue(node: NodeID(2), roles: .store, now: self.now)
        #expect(try self.rejection(of: node) == "")
        let forged = try self.intermediate.issue(node: NodeID(.max), roles: [], now: self.now)
        #expect(try self.rejection(of: forged).contains("only the root may certify an operator"))
        #expect(try self.rejection(of: self.ours.node(.max)) == "")
    }

    @Test func `an intermediate can't create its own successor`() throws {
        let below = try self.intermediate.createIntermediate(now: self.now + .seconds(5))
        let node = try below.issue(node: NodeID(2), roles: .all, now: self.now)
        let chain = node.certificatePEM + self.intermediate.pem.certificatePEM
        #expect(try self.rejection(of: node.with(certificatePEM: chain)).contains("rejected"))
    }

    @Test func `a node rejects intermediates older than its own, after the overlap`() throws {
        let next = try self.ours.authority.createIntermediate(now: self.now + .seconds(10))
        let server = try next.issue(node: NodeID(1), roles: .all, now: self.now)
        let old = try self.intermediate.issue(node: NodeID(2), roles: .all, now: self.now)
        #expect(try self.rejection(of: old, by: server, after: .seconds(65)) == "")
        #expect(try self.rejection(of: old, by: server, after: .seconds(75)).contains("replaced"))
        let admin = try self.ours.node(.max)
        #expect(try self.rejection(of: admin, by: server, after: .seconds(75)) == "")
    }

    @Test func `of two intermediates from the same second, one replaces the other`() throws {
        let twins = [self.intermediate, try self.ours.authority.createIntermediate(now: self.now)]
        let nodes = try twins.map { try $0.issue(node: NodeID(1), roles: .all, now: self.now) }
        let rejections = try [(0, 1), (1, 0)].map {
            try self.rejection(of: nodes[$0], by: nodes[$1], after: .seconds(75))
        }
        #expect(rejections.count { $0.contains("replaced") } == 1)
    }

    @Test func `the overlap doesn't bring back an intermediate that was replaced earlier`() throws {
        let stolen = try self.ours.authority.createIntermediate(now: self.now + .seconds(-86_400))
        let forged = try stolen.issue(node: NodeID(2), roles: .all, now: self.now)
        let next = try self.ours.authority.createIntermediate(now: self.now + .seconds(10))
        let server = try next.issue(node: NodeID(1), roles: .all, now: self.now)
        let rejection = try self.rejection(of: forged, by: server, after: .seconds(20))
        #expect(rejection.contains("replaced"))
    }

    @Test func `an intermediate from a clock that was ahead takes effect`() throws {
        let ahead = try self.ours.authority.createIntermediate(now: self.now + .seconds(40_000_000))
        #expect(ahead.period.contains(self.now))
        let server = try ahead.issue(node: NodeID(1), roles: .all, now: self.now)
        let old = try self.intermediate.issue(node: NodeID(2), roles: .all, now: self.now)
        #expect(try self.rejection(of: old, by: server).contains("replaced"))
    }

    @Test func `nodes don't depend on the dates of the root and the intermediate`() throws {
        let later = CertificateAuthority.validity + .seconds(86_400)
        let pairs = try (1...2).map {
            try self.intermediate.issue(node: NodeID($0), roles: .all, now: self.now + later)
        }
        #expect(try self.rejection(of: pairs[1], by: pairs[0], after: later) == "")
    }

    @Test func `HTTPS clients accept a server under the intermediate, but no node`() throws {
        let root = self.ours.authority.pem.certificatePEM
        func error(_ pair: CertifiedKey) throws -> StreamError? {
            try Handshake(
                .https(trust: .authorities(root)), as: .clientOfHost("localhost"),
                with: .https(certificate: pair)
            ).clientError
        }
        #expect(
            try error(self.intermediate.issueServer(names: ["localhost"], now: self.now)) == nil)
        #expect(
            try error(self.intermediate.issue(node: NodeID(1), roles: .all, now: self.now)) != nil)
    }
}
