import Cryptography
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Synchronization
import Testing
import Wire

/// Tests of sealed bodies, with real TLS over the simulated network.
@Suite struct BulkTests {
    private static let block = patterned(PeerLimits.largePartBytes)
    private static let read = PeerRequest(kind: 1, head: [], verifiesResponse: true)
    private static let store = ClosureResponder { _, _ in
        .response(PeerResponse(body: [BulkTests.block], isSealed: true))
    }

    private let world: PeerWorld
    private let securities: [TLSChannelSecurity]
    private let journal = Journal()

    init() throws {
        let world = try PeerWorld(loops: 5)
        let today = Timestamp(milliseconds: 1_790_000_000_000)
        let authority = try CertificateAuthority.create(cluster: world.cluster, now: today)
        self.world = world
        self.securities = try [NodeID(1), NodeID(2)].map {
            try TLSChannelSecurity.peers(
                identity: authority.issue(node: $0, roles: .all, now: today),
                authority: authority.pem.certificatePEM, cluster: world.cluster, now: { today },
                isRevoked: { _ in false })
        }
    }

    /// Starts both nodes, and returns the caller.
    private func start(_ responder: ClosureResponder, isNew: Bool = true) -> PeerConnections {
        self.world.start(2, responder, security: self.securities[1])
        let peers = self.world.start(1, security: self.securities[0], journal: self.journal)
        peers.useBulkFormats(isNew)
        return peers
    }

    @Test(arguments: [false, true])
    func `a block is one part in both directions, or eight before the upgrade`(isNew: Bool) {
        let responder = ClosureResponder { request, _ in
            .response(
                PeerResponse(
                    head: [UInt8(request.body.count)], body: [request.body.whole], isSealed: true))
        }
        let peers = self.start(responder, isNew: isNew)
        self.world.run { loop in
            let request = PeerRequest(kind: 1, head: [], body: [Self.block], isSealed: true)
            // The first calls open the windows.
            for _ in 0..<2 { _ = await peers.result(2, request, within: .seconds(9), on: loop) }
            let response = try await peers.result(2, request, within: .seconds(9), on: loop).get()
            let parts = isNew ? 1 : 8
            #expect(response.head == [UInt8(parts)])
            #expect(response.body.count == parts)
            #expect(response.body.whole == Self.block)
        }
    }

    @Test(arguments: [false, true])
    func `a caller that verifies a block can change it without a copy`(isNew: Bool) {
        let peers = self.start(Self.store, isNew: isNew)
        self.world.run { loop in
            var response = try await peers.call(
                NodeID(2), Self.read, lane: .bulk, deadline: loop.now + .seconds(9))
            var bytes = response.body.removeLast()
            let before = bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
            let after = bytes.withUnsafeMutableBytes { Int(bitPattern: $0.baseAddress) }
            #expect(before == after)
            #expect(bytes == Self.block)
        }
    }

    @Test(arguments: [false, true])
    func `parts of all sizes arrive in an aligned body`(isNew: Bool) {
        self.world.simulator.network.shortTransferProbability = 0.3
        var responder = ClosureResponder { request, _ in
            .response(PeerResponse(body: [request.alignedBody.map { [UInt8]($0.bytes) } ?? []]))
        }
        responder.headroomBytes = 100
        let peers = self.start(responder, isNew: isNew)
        self.world.run { loop in
            let body = [patterned(5), patterned(70_000, 1), patterned(1_100_000, 2), patterned(9)]
            let request = PeerRequest(kind: 1, head: [], body: body, isSealed: true)
            let response = try await peers.result(2, request, within: .seconds(9), on: loop).get()
            #expect(response.body.whole == body.whole)
        }
    }

    @Test func `a slow link survives a call that is cancelled in the middle of a block`() {
        // A block takes ten seconds, which is more than the idle timeout.
        self.world.simulator.network.conditions.bytesPerSecond = 100_000
        self.world.simulator.network.streamBufferBytes = 32 << 10
        let peers = self.start(Self.store)
        self.world.run { loop in
            let call = loop.spawn {
                let first = await peers.result(
                    2, Self.read, lane: .bulk, within: .seconds(60), on: loop)
                #expect(first == .failure(.cancelled(mayHaveRun: true)))
            }
            try await loop.sleep(for: .seconds(1))
            call.cancel()
            await call.finished()
            let next = await peers.result(2, Self.read, lane: .bulk, within: .seconds(60), on: loop)
            #expect(next == .success(PeerResponse(body: [Self.block])))
        }
        #expect(self.journal.value(of: "holdfast_peer_connections_total") == 1)
    }

    @Test(arguments: [false, true])
    func `concurrent calls are served on four loops, or on one before the upgrade`(isNew: Bool) {
        let loops = Mutex<[UnownedTaskExecutor?]>([])
        let responder = ClosureResponder { _, _ in
            let loop = withUnsafeCurrentTask { $0?.unownedTaskExecutor }
            loops.withLock { if !$0.contains(loop) { $0.append(loop) } }
            return .response(PeerResponse())
        }
        let peers = self.start(responder, isNew: isNew)
        self.world.run { loop in
            // Each round opens one lane.
            for _ in 0..<5 { try await Self.callConcurrently(peers, on: loop) }
        }
        let count = loops.withLock { $0.count }
        #expect(count == (isNew ? 4 : 1))
    }

    @Test func `calls use the open lane while no other can be dialed`() {
        let peers = self.start(.echo)
        self.world.run { loop in
            try await Self.callConcurrently(peers, on: loop)
            peers.setAddresses([NodeID(2): SocketAddress(host: "10.0.0.2", port: 1)])
            try await Self.callConcurrently(peers, on: loop)
        }
        #expect(self.journal.value(of: "holdfast_peer_connections_total") == 1)
    }

    @Test func `a node with 32 peers opens two lanes to each`() {
        let peers = self.start(.echo)
        var addresses = self.world.addresses
        for number: UInt32 in 3...33 {
            addresses[NodeID(number)] = SocketAddress(host: "10.0.1.1", port: 1)
        }
        peers.setAddresses(addresses)
        self.world.run { loop in
            for _ in 0..<5 { try await Self.callConcurrently(peers, on: loop) }
        }
        #expect(self.journal.value(of: "holdfast_peer_connections_total") == 2)
    }

    /// Expects eight calls to succeed, and waits for the dial that they may have started.
    private static func callConcurrently(
        _ peers: PeerConnections, on loop: any EventLoop
    ) async throws {
        let calls = (0..<8).map { number in
            loop.spawn {
                // The simulator switches tasks between choosing a lane and joining it, so
                // simultaneous calls would all find the same lane idle.
                do { try await loop.sleep(for: .microseconds(number)) } catch { return }
                let got = await peers.result(
                    2, Self.read, lane: .bulk, within: .seconds(9), on: loop)
                #expect(got == .success(PeerResponse()))
            }
        }
        for call in calls { await call.finished() }
        try await loop.sleep(for: .milliseconds(100))
    }

    /// Sends `frames`, and then the three bytes of call 1's body as a handwritten large part.
    private static func send(
        _ frames: [UInt8], then kind: FrameKind, isAuthenticated: Bool,
        over channel: any SecureChannel
    ) async throws {
        let part = Frame(kind: kind, tag: isAuthenticated ? 1 : 2, call: 1, payload: [3, 0, 0, 0])
        let plain = frames + HostilePeerTests.bytes(part)
        let isSent = try channel.sealedRecords?.writeNow(
            plain[...], thenSealed: [7, 8, 9], isAuthenticated: isAuthenticated)
        #expect(isSent == true)
        try await channel.loop.sleep(for: .seconds(1))
        channel.close()
    }

    @Test(arguments: [false, true])
    func `a request is served only if its body is authenticated`(isAuthenticated: Bool) {
        let (journal, security) = (self.journal, self.securities[0])
        let responder = ClosureResponder { request, _ in
            journal.add("\(request.body)")
            return .response(PeerResponse())
        }
        self.world.start(2, responder, security: self.securities[1])
        let environment = self.world.machines[0].environment
        let frames =
            HostilePeerTests.hello(cluster: self.world.cluster)
            + HostilePeerTests.bytes(HostilePeerTests.request(call: 1, isLast: false, body: 3))
        self.world.run { loop in
            let deadline = loop.now + .seconds(5)
            let stream = try await environment.connect(
                to: SocketAddress(host: "10.0.0.2", port: PeerWorld.port), on: loop,
                deadline: deadline)
            let channel = try await security.secure(
                stream, as: .client(of: NodeID(2)), deadline: deadline)
            try await Self.send(
                frames, then: .requestPart, isAuthenticated: isAuthenticated, over: channel)
        }
        #expect(journal.lines == (isAuthenticated ? ["[[7, 8, 9]]"] : []))
    }

    @Test(arguments: [false, true])
    func `only a call that asked for it gets an unauthenticated response`(asks: Bool) {
        let peers = self.world.start(1, security: self.securities[0])
        peers.useBulkFormats(true)
        let (environment, security) = (self.world.machines[1].environment, self.securities[1])
        let hello: [UInt8] = [1, 0, 2, 2, 0, 0, 0, 1, 0, 0, 0] + self.world.cluster.bytes
        let frames = [
            Frame(kind: .hello, payload: hello),
            Frame(kind: .responseHead, isLast: false, call: 1, payload: [3, 0, 0, 0, 0]),
        ].flatMap(HostilePeerTests.bytes)
        let server = environment.loops[0]
        server.spawn {
            do {
                let listener = try environment.listen(
                    on: SocketAddress(host: "10.0.0.2", port: PeerWorld.port), loop: server)
                let stream = try await listener.accept()
                let channel = try await security.accept(stream, by: server.now + .seconds(5))
                try await Self.send(
                    frames, then: .responsePart, isAuthenticated: false, over: channel)
            } catch { Issue.record(error) }
        }
        self.world.run { loop in
            let request = PeerRequest(kind: 1, head: [], verifiesResponse: asks)
            switch await peers.result(2, request, lane: .bulk, within: .seconds(9), on: loop) {
            case .success(let response): #expect(asks && response.body == [[7, 8, 9]])
            case .failure(let error): #expect(!asks && error.description == "connection lost")
            }
            try await loop.sleep(for: .seconds(2))
        }
    }
}
