import Cryptography
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Testing

struct CloneTests {
    /// Starts node 2 on a machine, and lets it dial node 1.
    private static func start(on machine: SimulatedNode, _ cluster: ClusterID, progress: UInt64) {
        let (node, loop) = (NodeID(2), machine.environment.loops[0])
        let address = SocketAddress(host: machine.host, port: PeerWorld.port)
        let security = PlaintextChannelSecurity(
            identity: .node(node, cluster: cluster), requiresNode: true)
        let peers = PeerConnections(
            environment: machine.environment, loop: loop,
            identity: PeerCredentials(
                node: node, cluster: cluster, security: security, address: address),
            responder: ClosureResponder { _, _ in
                .response(PeerResponse(head: Array(address.host.utf8)))
            }, progress: { _ in progress })
        peers.setAddresses([NodeID(1): SocketAddress(host: "10.0.0.1", port: PeerWorld.port)])
        loop.spawn {
            #expect(throws: Never.self) { try peers.listen(on: address) }
            peers.send(NodeID(1), kind: 1, [1])
        }
    }

    @Test(arguments: [
        ("10.0.0.9", UInt64(6), "10.0.0.2"), ("10.0.0.9", 7, "10.0.0.2"),
        ("10.0.0.9", 8, "10.0.0.3"),
        ("10.0.0.2", 8, "10.0.0.2"), ("10.0.0.3", 6, "10.0.0.3"),
    ])
    func `of two processes, the recorded name wins, or else the one that is ahead or older`(
        recorded: String, progress: UInt64, winner: String
    ) throws {
        let world = try PeerWorld(nodes: 3)
        let (peer, machines, cluster) = (world.start(1), world.machines, world.cluster)
        peer.setAddresses([NodeID(2): SocketAddress(host: recorded, port: PeerWorld.port)])
        Self.start(on: machines[1], cluster, progress: 7)
        world.run { loop in
            let request = PeerRequest(kind: 1, head: [])
            try await loop.sleep(for: .seconds(5))
            _ = try await peer.call(NodeID(2), request, deadline: loop.now + .seconds(1))

            Self.start(on: machines[2], cluster, progress: progress)
            try await loop.sleep(for: .seconds(20))

            #expect(peer.clones.map(\.accepted) == ["\(winner):7000"])
            let answer = try await peer.call(NodeID(2), request, deadline: loop.now + .seconds(1))
            #expect(answer.head == Array(winner.utf8))
        }
    }
}
