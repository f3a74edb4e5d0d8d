import Catalog
import HTTPTransport
import IORuntime
import Primitives
import Signing

/// The settings for where a node listens and what others dial. Each part that is `nil` keeps its
/// value from `node.conf`.
package struct AddressSettings: Equatable, Sendable {
    /// A host, a port, both or neither.
    package struct Override: Equatable, Sendable {
        var host: String?
        var port: UInt16?

        func applied(to address: SocketAddress) -> SocketAddress {
            SocketAddress(host: self.host ?? address.host, port: self.port ?? address.port)
        }
    }

    package static let defaultHTTPS = SocketAddress(host: "0.0.0.0", port: 9401)
    package static let defaultPeer = SocketAddress(host: "0.0.0.0", port: 9201)
    package static let defaultHTTP = SocketAddress(host: "127.0.0.1", port: 9001)
    package static let defaultAdmin = SocketAddress(host: "127.0.0.1", port: 9101)

    var advertised = Override()
    var https = Override()
    var peer = Override()
    var http = Override()
    var admin = Override()
    var adminHosts: [String] = []
    /// The zone of a new node without a join token.
    var zone: String?
    var machineName: String?
    var kernelBootID: String?
    /// The addresses of the machine's network interfaces.
    package var interfaces: [[UInt8]] = []

    /// What the nodes of one machine have in common. Set it to the kernel's boot ID.
    package var bootID: String? {
        get {
            guard self.zone == nil, let name = self.machineName else { return self.kernelBootID }
            return NodeRecord.bootID(ofMachine: name)
        }
        set { self.kernelBootID = newValue }
    }

    /// Returns the configuration to run with.
    ///
    /// - Parameter machine: The machine's name. Peers dial it if nothing else names a host.
    package func applied(to stored: NodeConfiguration, machine: String) -> NodeConfiguration {
        var configuration = stored
        configuration.bootID = self.bootID
        configuration.publicHosts = self.interfaces.compactMap { IPAddress(bytes: $0) }
            .filter(OutboundPolicy.isPublic).prefix(NodeRecord.maxPublicHosts).map(\.description)
        configuration.https = self.https.applied(to: stored.https)
        configuration.peer = self.peer.applied(to: stored.peer)
        configuration.edge = self.http.applied(to: stored.edge)
        configuration.admin = self.admin.applied(to: stored.admin)
        let listed = stored.peers[stored.node]
        // Containers and some machines have names that DNS doesn't allow.
        let isInDNS = Self.isHost(machine) && !machine.utf8.contains(UInt8(ascii: "_"))
        let fallback = listed?.host ?? (isInDNS ? machine : "localhost")
        let isBound = !configuration.peer.isWildcard && (listed == nil || self.peer.host != nil)
        configuration.peers[stored.node] = self.advertised.applied(
            to: SocketAddress(
                host: isBound ? configuration.peer.host : fallback,
                port: self.peer.port ?? listed?.port ?? stored.peer.port))
        return configuration
    }

    /// Whether `text` is a lower-case host name or IP address that other machines could dial.
    package static func isHost(_ text: String) -> Bool {
        // With its port, it must fit in a node's record.
        text.utf8.count <= 240 && !SocketAddress(host: text, port: 0).isWildcard
            && (NodeSetting.isHostName(text) || IPAddress(text) != nil)
    }
}

extension AddressSettings.Override {
    /// Parses `[ADDRESS:]PORT`.
    init?(listener text: String) {
        let address = SocketAddress(text)
        guard let port = address?.port ?? UInt16(text), port > 0, address?.isNumeric != false
        else { return nil }
        self.init(host: address?.host, port: port)
    }

    /// Parses `HOST[:PORT]`.
    init?(advertised text: String) {
        let text = text.lowercased()
        if AddressSettings.isHost(text) {
            self.init(host: text, port: nil)
        } else {
            guard let address = SocketAddress(text), address.port > 0,
                AddressSettings.isHost(address.host)
            else { return nil }
            self.init(host: address.host, port: address.port)
        }
    }
}
