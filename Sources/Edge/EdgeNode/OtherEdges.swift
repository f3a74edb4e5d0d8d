import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Tracks the ports of the other edges, so that the web app can fail over when its own edge goes
/// down.
///
/// Each edge announces its ports periodically, and when another edge starts and asks for them. The
/// web app reads them only once, when it loads.
final class OtherEdges: Sendable {
    static let messageKind: UInt16 = 0x0310
    private static let period: Duration = .seconds(10)
    private static let firstPause: Duration = .milliseconds(100)
    /// An empty message, which requests an announcement from every edge.
    private static let question: [UInt8] = []

    /// An edge's announcement of its ports.
    struct Ports: WireMessage, Equatable {
        let node: NodeID
        let plain: UInt16
        /// The HTTPS port, or `nil` if the edge has no certificate.
        let secure: UInt16?
    }

    private let cluster: ClusterClient
    private let known = Mutex<[NodeID: Ports]>([:])
    private let own = Mutex<[UInt8]?>(nil)

    init(_ cluster: ClusterClient) { self.cluster = cluster }

    func begin(_ own: Ports) {
        let message = own.encoded
        self.own.withLock { $0 = message }
        self.cluster.loop.spawn {
            var pause = Self.firstPause
            while true {
                self.cluster.broadcastToEdges(message, kind: Self.messageKind)
                if pause < Self.period {
                    self.cluster.broadcastToEdges(Self.question, kind: Self.messageKind)
                }
                do { try await self.cluster.loop.sleep(for: pause) } catch { return }
                pause = min(pause * 2, Self.period)
            }
        }
    }

    func receive(_ message: [UInt8]) {
        guard message != Self.question else {
            if let own = self.own.withLock({ $0 }) {
                self.cluster.broadcastToEdges(own, kind: Self.messageKind)
            }
            return
        }
        do throws(FormatError) {
            let ports = try Ports(decoding: message)
            self.known.withLock { $0[ports.node] = ports }
        } catch { return }
    }

    /// The origins of all known edges. Those that are down are included, because their clients fail
    /// over to this edge, and this edge's clients may fail over to them later.
    var origins: EdgeOrigins {
        let ports = self.known.withLock { $0 }
        let nodes = self.cluster.nodes.sorted { $0.id < $1.id }
        let own = nodes.first { $0.id == self.cluster.node }
        return EdgeOrigins(
            machine: own.flatMap { Self.machine(of: $0.address) },
            others: nodes.compactMap { node in
                guard node.id != self.cluster.node, let known = ports[node.id],
                    let machine = Self.machine(of: node.address)
                else { return nil }
                return EdgeOrigins.Edge(
                    machine: machine, plainPort: known.plain, securePort: known.secure)
            })
    }

    private static func machine(of address: String) -> String? {
        address.lastIndex(of: ":").map { String(address[..<$0]) }
    }
}

extension OtherEdges.Ports {
    func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.node.rawValue)
        writer.write(self.plain)
        writer.writeOptional(self.secure) { $0.write($1) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.init(
            node: NodeID(try reader.read()), plain: try reader.read(),
            secure: try reader.readOptional { (reader) throws(FormatError) in try reader.read() })
    }
}
