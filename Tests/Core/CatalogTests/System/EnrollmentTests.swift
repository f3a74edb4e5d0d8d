import Catalog
import Placement
import Primitives
import TestSupport
import Testing

@Suite struct EnrollmentTests {
    private static func hash(_ byte: UInt8) -> TokenHash {
        unwrap(TokenHash(sha256: [UInt8](repeating: byte, count: 32)))
    }

    private static func offer(_ secret: UInt8, expires: Int64 = 1 << 50) -> JoinOffer {
        JoinOffer(
            secret: Self.hash(secret), expires: Timestamp(milliseconds: expires), roles: .store,
            zone: "z")
    }

    static let operations = [
        AnyCommand(CreateJoinToken(Self.offer(1))),
        AnyCommand(
            EnrollNode(node: NodeID(9), key: Self.hash(2), secret: Self.hash(1), address: "n:1")),
        AnyCommand(AdmitNode(key: Self.hash(3), address: "n:2", zone: "z", bootID: "b")),
    ]

    static func answer(_ record: NodeRecord) -> CatalogAnswer {
        let answer = EnrollmentQuery.Answer(record: record, enrollment: .invited(Self.offer(1)))
        return .found(AnyAnswer(answer, to: EnrollmentQuery.self))
    }

    private let group = CatalogGroup(.system)
    private let founders: [NodeRecord]

    init() throws {
        let bootstrap = try SystemTests.bootstrap()
        try self.group.apply(operation: bootstrap)
        self.founders = bootstrap.nodes
    }

    private func invite(_ offer: JoinOffer) throws -> NodeID {
        let result = try self.group.apply(operation: CreateJoinToken(offer))
        switch try unwrap(result).outcome(of: CreateJoinToken.self) {
        case .joinTokenCreated(let node): return node
        }
    }

    private func enrolls(_ node: NodeID, key: UInt8, secret: UInt8?) throws -> Bool {
        let command = EnrollNode(
            node: node, key: Self.hash(key), secret: secret.map(Self.hash), address: "new:9201")
        return try self.group.apply(operation: command)
            == .init(EnrollNode.Outcome.nodeEnrolled)
    }

    @Test func `a token admits one key, with the token's roles`() throws {
        let node = try self.invite(Self.offer(1))
        try expectEqual(self.invite(Self.offer(1)), node, "a repeated command reserves no other ID")
        #expect(try self.invite(Self.offer(2)) > node)
        try expectEqual(self.group.view.nodes(), self.founders)
        #expect(try !self.enrolls(node, key: 7, secret: 2))
        #expect(try !self.enrolls(node, key: 7, secret: nil))
        #expect(try self.enrolls(node, key: 7, secret: 1))
        #expect(try !self.enrolls(node, key: 8, secret: 1))
        #expect(try self.enrolls(node, key: 7, secret: 1), "a retry succeeds")
        let record = NodeRecord(
            descriptor: NodeDescriptor(id: node, zone: "z"), address: "new:9201", roles: .store)
        try expectEqual(self.group.view.nodes(), self.founders + [record])
    }

    private func admit(key: UInt8, zone: String? = nil, bootID: String? = nil) throws -> NodeRecord
    {
        let command = AdmitNode(
            key: Self.hash(key), address: self.founders[0].address, zone: zone, bootID: bootID)
        let result = try self.group.apply(operation: command)
        switch try unwrap(result).outcome(of: AdmitNode.self) {
        case .nodeAdmitted(let record): return record
        }
    }

    @Test func `the secret admits each key once, under a new ID whatever its address`() throws {
        let reserved = try self.invite(Self.offer(1))
        let first = try self.admit(key: 7, zone: "rack", bootID: "kernel")
        #expect(first.id > reserved && first.roles == .all)
        try expectEqual(self.admit(key: 7), first, "a retry adds no node")
        let second = try self.admit(key: 8, bootID: "kernel")
        #expect(second.id > first.id && second.descriptor.zone == "rack")
        try expectEqual(self.group.view.nodes(), self.founders + [first, second])
        try self.group.apply(operation: RegisterNode(first.with(NodeState.removed)))
        #expect(try self.admit(key: 7).id > second.id)
    }

    @Test func `an expired token admits nobody, and the next token deletes it`() throws {
        let node = try self.invite(Self.offer(1, expires: 0))
        #expect(try !self.enrolls(node, key: 7, secret: 1))
        _ = try self.invite(Self.offer(2))
        try expectEqual(
            EnrollmentQuery(node).answer(from: self.group.view).found,
            EnrollmentQuery.Answer(record: nil, enrollment: nil))
    }

    @Test func `a founder's key is recorded once, and is void after its removal`() throws {
        let founder = self.founders[0]
        #expect(try !self.enrolls(NodeID(99), key: 7, secret: nil))
        #expect(try self.enrolls(founder.id, key: 7, secret: nil))
        #expect(try !self.enrolls(founder.id, key: 8, secret: nil))
        try expectEqual(self.group.view.nodes(), self.founders)
        try self.group.apply(operation: RegisterNode(founder.with(.removed)))
        #expect(try !self.enrolls(founder.id, key: 7, secret: nil))
    }

    @Test(
        arguments: [
            ("one", nil, "zone-1"), ("two", nil, "node-6"), (nil, nil, "node-6"), ("one", "z", "z"),
        ] as [(String?, String?, String)])
    func `nodes on one machine share a zone unless the token names one`(
        bootID: String?, zone: String?, expected: String
    ) throws {
        try self.group.apply(operation: SetNodeAddress("a:1", of: NodeID(1), bootID: "one"))
        let secret = Self.hash(1)
        let node = try self.invite(
            JoinOffer(secret: secret, expires: Self.offer(1).expires, roles: .all, zone: zone))
        try self.group.apply(
            operation: EnrollNode(
                node: node, key: secret, secret: secret, address: "b:1", bootID: bootID))
        try expectEqual(self.group.view.node(node)?.descriptor.zone, expected)
    }

    @Test func `nodes are updated all or none, and a drain keeps the updates`() throws {
        let first = self.founders[0]
        try self.group.apply(operation: UpdateNodes([first.id: .zone("x"), NodeID(9): .resume]))
        try expectEqual(self.group.view.nodes(), self.founders)
        try self.group.apply(operation: UpdateNodes([first.id: .weight(7)]))
        try self.group.apply(operation: RegisterNode(first.with(.draining)))
        let expected = first.descriptor.with(weight: 7).with(.draining)
        try expectEqual(self.group.view.node(first.id)?.descriptor, expected)
    }
}
