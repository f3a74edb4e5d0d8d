import IORuntime
import Settings

/// The settings with which identical nodes form a cluster. See `ops/design/founding.md`.
package struct FoundingSettings: Sendable {
    static let maxPeers = 99

    /// All nodes that have the secret, including this one. Port 0 stands for its own peer port.
    package var peers: [SocketAddress] = []
    package var secret: SecretSetting?
    /// The name of the `Fork` that this copy of a node belongs to, or is to join.
    var fork: String?
    /// Whether a fork makes backups and calls other servers.
    var isForkLive = false
    /// The size of a new cluster. Only simulations change it.
    package var dataGroups = NewCluster.defaultDataGroups
    package var partitionBits = NewCluster.defaultPartitionBits
}

extension NodeOptions {
    /// `founding.peers` with their ports, sorted and without repetitions.
    package var listedPeers: [SocketAddress] {
        let port = self.addresses.peer.port ?? AddressSettings.defaultPeer.port
        let peers = self.founding.peers.map {
            SocketAddress(host: $0.host, port: $0.port == 0 ? port : $0.port)
        }
        return Set(peers).sorted { $0.host == $1.host ? $0.port < $1.port : $0.host < $1.host }
    }
}
