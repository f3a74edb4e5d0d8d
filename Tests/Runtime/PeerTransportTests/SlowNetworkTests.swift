import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Synchronization
import Testing

/// Node 1 has a line of 2 Mbit/s with a round trip of 100 ms, on which a megabyte takes 4 s.
@Suite struct SlowNetworkTests {
    private static let megabyte = patterned(1_000_000)
    private static let upload = PeerRequest(kind: 1, head: [], body: [Self.megabyte])
    private static let download = PeerRequest(kind: 2, head: [])
    private static let store = ClosureResponder { request, _ in
        .response(PeerResponse(body: request.kind == 2 ? [SlowNetworkTests.megabyte] : []))
    }

    private let world: PeerWorld

    init() throws {
        self.world = try PeerWorld(nodes: 3)
        let (network, machine) = (self.world.simulator.network, self.world.machines[0])
        network.setLine(of: machine, up: 250_000, down: 250_000)
        network.setDelay(.milliseconds(50), at: machine)
        // As in Linux, the socket takes much more than the line can carry in a timeout.
        network.streamBufferBytes = 4 << 20
    }

    private func start(_ responder: ClosureResponder = Self.store) -> PeerConnections {
        self.world.start(2, responder)
        self.world.start(3, responder)
        return self.world.start(1)
    }

    @Test(arguments: [false, true])
    func `transfers outlast their timeouts, fill the line, and hardly delay small calls`(
        isUpload: Bool
    ) {
        let peers = self.start()
        self.world.run { loop in
            let began = loop.now
            let finished = Mutex<[Instant]>([])
            for node: UInt32 in [2, 2, 3, 3] {
                loop.spawn {
                    let result = await peers.result(
                        node, isUpload ? Self.upload : Self.download, lane: .bulk,
                        within: .seconds(2), on: loop)
                    #expect(throws: Never.self) { _ = try result.get() }
                    finished.withLock { $0.append(loop.now) }
                }
            }
            try await loop.sleep(for: .milliseconds(100))
            while finished.withLock({ $0.count }) < 4 {
                let small = PeerRequest(kind: 3, head: [])
                _ = try await peers.result(2, small, within: .milliseconds(900), on: loop).get()
            }
            let end = try #require(finished.withLock { $0.max() })
            #expect(end - began < .seconds(16 / 0.9))
        }
    }

    @Test func `a backlog of messages doesn't hold up a heartbeat`() {
        let (journal, clock) = (Journal(), self.world.machines[0].environment)
        var responder = Self.store
        responder.onMessage = { _, kind, _ in journal.add("\(kind)", at: clock.now) }
        let peers = self.start(responder)
        self.world.run { loop in
            _ = await peers.result(2, PeerRequest(kind: 3, head: []), within: .seconds(2), on: loop)
            for _ in 0..<20 { peers.send(NodeID(2), kind: 1, patterned(50_000)) }
            try await loop.sleep(for: .seconds(1))
            let sent = loop.now
            peers.sendUrgent(NodeID(2), kind: 2, [])
            try await loop.sleep(for: .seconds(5))
            #expect(try #require(journal.time(of: "2")) - sent < .milliseconds(400))
            #expect(journal.lines.count == 21)
        }
    }

    @Test(arguments: [false, true])
    func `a peer that stops in a transfer is given up after the idle timeout`(isUpload: Bool) {
        let peers = self.start()
        let (network, machine) = (self.world.simulator.network, self.world.machines[1])
        self.world.run { loop in
            let stop = loop.now + .seconds(3)
            loop.spawn {
                do { try await loop.sleep(for: .seconds(3)) } catch { return }
                network.isolate(machine)
            }
            let result = await peers.result(
                2, isUpload ? Self.upload : Self.download, lane: .bulk, within: .seconds(10),
                on: loop)
            #expect(result == .failure(.connectionLost(mayHaveRun: !isUpload)))
            #expect(loop.now - stop <= .seconds(3))
        }
    }

    @Test func `a call that the peer doesn't answer gains nothing from other transfers`() {
        let server = self.world.machines[1].environment.loops[0]
        let peers = self.start(
            ClosureResponder { request, _ in
                do { if request.kind == 3 { try await server.sleep(for: .seconds(60)) } } catch {}
                return .response(PeerResponse(body: [Self.megabyte]))
            })
        self.world.run { loop in
            for request in [Self.upload, Self.download] {
                loop.spawn {
                    _ = await peers.result(2, request, lane: .bulk, within: .seconds(9), on: loop)
                }
            }
            try await loop.sleep(for: .seconds(1))
            let (began, hung) = (loop.now, PeerRequest(kind: 3, head: []))
            let result = await peers.result(2, hung, lane: .bulk, within: .seconds(1), on: loop)
            #expect(result == .failure(.deadlineExceeded(mayHaveRun: true)))
            #expect(loop.now - began < .milliseconds(1_010))
        }
    }

    @Test func `a transfer below the lowest rate times out`() {
        self.world.simulator.network.setLine(of: self.world.machines[0], up: 5_000)
        self.world.limits.idleTimeout = .seconds(60)
        let peers = self.start()
        self.world.run { loop in
            let began = loop.now
            let result = await peers.result(2, Self.upload, within: .seconds(10), on: loop)
            #expect(result == .failure(.deadlineExceeded(mayHaveRun: false)))
            #expect(loop.now - began < .seconds(30))
        }
    }

    @Test func `a slow peer leaves a server memory for the others`() {
        self.world.limits.requestBudgetBytes = 4_000_000
        self.world.start(2, Self.store)
        let (slow, fast) = (self.world.start(1), self.world.start(3))
        self.world.run { loop in
            for _ in 0..<6 {
                loop.spawn { _ = await slow.result(2, Self.upload, within: .seconds(9), on: loop) }
            }
            try await loop.sleep(for: .seconds(1))
            _ = try await fast.result(2, Self.upload, within: .seconds(1), on: loop).get()
        }
    }
}
