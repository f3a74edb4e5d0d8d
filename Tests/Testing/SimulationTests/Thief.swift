import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Node
import PeerTransport
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation

/// An attacker's machine that calls the nodes with a stolen certificate.
struct Thief: Sendable {
    enum Outcome: Sendable {
        /// The call reached the role that serves it, or would have if the node had that role.
        case admitted
        case forbidden
        /// The node didn't accept the connection.
        case unanswered
    }

    private let testbed: Testbed
    private let machine: SimulatedNode
    private let peers: PeerConnections

    /// - Parameter roles: The roles that the certificate states.
    init(_ testbed: Testbed, as node: NodeID, roles: NodeRoles) throws {
        let cluster = try testbed.node(0).identity.configuration.cluster
        self.testbed = testbed
        self.machine = testbed.simulator.makeNode("thief", host: "10.0.2.1")
        let environment = self.machine.environment
        self.peers = PeerConnections(
            environment: environment, loop: environment.loops[0],
            identity: PeerCredentials(
                node: node, cluster: cluster,
                security: PlaintextChannelSecurity(
                    identity: .node(node, cluster: cluster, roles: roles))),
            responder: RefusingResponder())
        let victims = try testbed.cluster.machines.indices.map {
            try testbed.node($0).identity.configuration
        }
        self.peers.setAddresses(
            Dictionary(uniqueKeysWithValues: victims.map { ($0.node, $0.peer) }))
    }

    /// Makes a call. Returns `nil` if the thief's own machine fails.
    func send(_ request: PeerRequest, to node: NodeID) async -> Outcome? {
        await self.testbed.cluster.run(on: self.machine) {
            let deadline = self.machine.environment.now + .milliseconds(200)
            do throws(CallError) {
                _ = try await self.peers.call(node, request, deadline: deadline)
                return .admitted
            } catch {
                guard case .refused(let code, _) = error else { return .unanswered }
                return code == MetaCallRefusal.forbidden ? .forbidden : .admitted
            }
        }
    }

    /// Sends an empty one-way message.
    func post(kind: UInt16, to node: NodeID) async {
        _ = await self.testbed.cluster.run(on: self.machine) {
            self.peers.send(node, kind: kind, [])
        }
    }
}
