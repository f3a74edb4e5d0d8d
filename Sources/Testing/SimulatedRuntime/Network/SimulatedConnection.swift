import IORuntime
import Primitives

/// A TCP connection: two endpoints, and a pipe in each direction.
final class SimulatedConnection {
    typealias End = (process: SimulatedEnvironment, loop: SimulatedLoop, address: SocketAddress)

    let client: StreamEnd
    let server: StreamEnd
    private let clientToServer: SimulatedPipe
    private let serverToClient: SimulatedPipe

    init(_ network: SimulatedNetwork, client: End, server: End) {
        let path = NetworkPath(
            from: client.process.node.index, to: server.process.node.index)
        self.clientToServer = SimulatedPipe(network, path)
        self.serverToClient = SimulatedPipe(network, path.reversed)
        self.client = StreamEnd(
            network, client, remoteAddress: server.address, incoming: self.serverToClient,
            outgoing: self.clientToServer)
        self.server = StreamEnd(
            network, server, remoteAddress: client.address, incoming: self.clientToServer,
            outgoing: self.serverToClient)
    }

    var ends: [StreamEnd] { [self.client, self.server] }

    func joins(_ a: SimulatedNode, _ b: SimulatedNode) -> Bool {
        let (from, to) = (self.client.process.node, self.server.process.node)
        return (from === a && to === b) || (from === b && to === a)
    }

    /// Silently drops everything from now on.
    func sever() {
        for pipe in [self.clientToServer, self.serverToClient] { pipe.deliver = { _ in } }
    }

    /// Resets the connection once it has carried this many bytes in both directions together.
    func cut(afterBytes limit: Int) {
        var left = limit
        for pipe in [self.clientToServer, self.serverToClient] {
            pipe.deliver = { [weak self, deliver = pipe.deliver] segment in
                guard case .bytes(let bytes) = segment else { return deliver(segment) }
                deliver(.bytes(Array(bytes.prefix(left))))
                left -= min(bytes.count, left)
                if left == 0 { for end in self?.ends ?? [] { end.resetArrived() } }
            }
        }
    }

    /// Delays what the server sends, once it has received a segment that contains `text`.
    func delayResponses(to text: String, by delay: Duration) {
        let (requests, responses) = (self.clientToServer, self.serverToClient)
        requests.deliver = { [weak responses, deliver = requests.deliver] segment in
            if case .bytes(let bytes) = segment,
                String(decoding: bytes, as: UTF8.self).containsBytes(text)
            {
                responses?.extraDelay = delay
            }
            deliver(segment)
        }
    }

    func pathsChanged() {
        self.clientToServer.pathsChanged()
        self.serverToClient.pathsChanged()
    }

    /// Whether both endpoints are closed and nothing is in flight.
    var isOver: Bool {
        self.client.isGone && self.server.isGone && self.clientToServer.isEmpty
            && self.serverToClient.isEmpty
    }
}
