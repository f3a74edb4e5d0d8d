import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// Tests how a peer is dialed by its host name.
struct NameTests {
    private static let name = SocketAddress(host: "n2.cluster", port: PeerWorld.port)
    private static let request = PeerRequest(kind: 1, head: [1])

    @Test(arguments: [5, 10, 30])
    func `a lookup that outlasts a dial is logged, and serves a later one`(seconds: Int) throws {
        let world = try PeerWorld()
        world.simulator.network.nameServer = .slow(.seconds(seconds))
        let written = Journal()
        let log = Logger(
            component: "peer", clock: { Timestamp(milliseconds: 0) }, sink: { written.add($0) })
        let asker = world.start(1, log: log)
        asker.setAddresses([NodeID(2): Self.name])
        world.start(2)
        world.run { loop in
            _ = await asker.result(2, Self.request, within: .seconds(1), on: loop)
            try await loop.sleep(for: .seconds(seconds + 2))
            let result = await asker.result(2, Self.request, within: .seconds(1), on: loop)
            #expect(result == .success(PeerResponse(head: [1])))
        }
        let quoted = written.lines.flatMap { $0.split(separator: "\"").map { String($0) } }
        #expect(quoted.contains("the DNS lookup of n2.cluster is slow or gets no answer"))
    }

    /// Machine 3 is another node, 4 drops all packets, and 5 doesn't listen.
    @Test(arguments: [[2, 3, 4, 5], [3, 4, 5, 2], [4, 3, 2, 5], [5, 4, 3, 2]])
    func `the certificate picks the peer among a name's addresses`(order: [Int]) throws {
        let world = try PeerWorld(nodes: 5)
        world.simulator.network.names[Self.name.host] = order.map { "10.0.0.\($0)" }
        world.simulator.network.isolate(world.machines[3])
        let asker = world.start(1)
        asker.setAddresses([NodeID(2): Self.name])
        world.start(2)
        world.start(3)
        world.run { loop in
            let result = await asker.result(2, Self.request, within: .seconds(3), on: loop)
            #expect(result == .success(PeerResponse(head: [1])))
        }
        let known = world.machines[0].environment.names.addresses(of: Self.name.host)
        #expect(known.first == "10.0.0.2")
    }

    @Test func `a node is tried where it has called from, after an outdated answer`() throws {
        let world = try PeerWorld()
        world.simulator.network.names[Self.name.host] = ["10.0.0.8"]
        let environment = world.machines[0].environment
        world.run { loop in
            let hosts = try await environment.hosts(
                of: Self.name, isNode: true, origin: "10.0.0.2", on: loop,
                deadline: loop.now + .seconds(3))
            #expect(hosts == ["10.0.0.8", "10.0.0.2"])
        }
    }

    @Test(arguments: [true, false])
    func `only a node is tried at an old address, and where it has called from`(isNode: Bool) throws
    {
        let world = try PeerWorld()
        world.simulator.network.nameServer = .silent
        let environment = world.machines[0].environment
        environment.names.restore(["10.0.0.8"], of: Self.name.host)
        world.run { loop in
            let hosts = try? await environment.hosts(
                of: Self.name, isNode: isNode, origin: "10.0.0.2", on: loop,
                deadline: loop.now + .seconds(3))
            let expected: [String]? = isNode ? ["10.0.0.8", "10.0.0.2"] : nil
            #expect(hosts == expected)
        }
    }
}
