import ClusterClient
import Cryptography
import EdgeNode
import IORuntime
import MetaNode
import PeerTransport
import Primitives
import StoreNode
import Synchronization

/// Routes peer requests and messages to this node's roles, by the high byte of their kind.
final class PeerRouter: PeerResponder {
    private struct Roles: Sendable {
        var meta: MetaNode?
        var store: StoreNode?
        var cluster: ClusterClient?
        var edge: EdgeNode?
    }

    /// This code is part of the wire protocol and must not change.
    private static let noSuchRole: UInt16 = 0x0001

    private let roles = Mutex(Roles())

    /// Starts routing. Until then, every request is refused as if the node had no roles.
    func serve(meta: MetaNode?, store: StoreNode?, cluster: ClusterClient) {
        self.roles.withLock { $0 = Roles(meta: meta, store: store, cluster: cluster) }
    }

    /// Adds the edge, which starts after the other roles.
    func serve(edge: EdgeNode) { self.roles.withLock { $0.edge = edge } }

    func respond(to request: PeerRequest, from peer: NodeID) async -> PeerReply {
        let roles = self.roles.withLock { $0 }
        switch request.kind >> 8 {
        case 1:
            if let meta = roles.meta { return await meta.answer(request, from: peer) }
        case 2:
            if let store = roles.store { return await store.answer(request, from: peer) }
        default: break
        }
        return .refused(
            code: Self.noSuchRole,
            message: "no role on this node handles requests of kind \(request.kind)")
    }

    func receive(_ message: [UInt8], kind: UInt16, from peer: NodeID) {
        let roles = self.roles.withLock { $0 }
        if kind >> 8 == 3 {
            roles.edge?.receive(message, kind: kind)
        } else {
            roles.meta?.receive(message, kind: kind, from: peer)
        }
    }

    func adopt(_ channel: any SecureChannel, of node: NodeID) async {
        guard let edge = self.roles.withLock({ $0.edge }) else { return channel.close() }
        await edge.adopt(channel, of: node)
    }

    func peerChanged(_ event: PeerEvent) {
        let roles = self.roles.withLock { $0 }
        roles.cluster?.peerChanged(event)
        roles.meta?.peerChanged(event)
    }
}
