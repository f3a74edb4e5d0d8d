import Catalog
import IORuntime
import Placement
import Primitives
import Wire

/// The content of the file `founders`: the keys to which the first node IDs belong.
@Wire struct Founders: WireMessage {
    /// The SHA-256 of each founder's `pending.key`, beginning with node 1.
    @Limit(FoundingSettings.maxPeers) let keys: [TokenHash]

    func node(withKey key: TokenHash) -> NodeID? {
        self.keys.firstIndex(of: key).map { NodeID(UInt32($0 + 1)) }
    }

    /// Returns a founder's `node.conf`. It has the first voters, even if they have changed since,
    /// because the founder replays the logs from their beginning.
    static func configuration(of node: NodeID, in bootstrap: Bootstrap) -> NodeConfiguration {
        var peers: [NodeID: SocketAddress] = [:]
        for record in bootstrap.nodes { peers[record.id] = SocketAddress(record.address) }
        let zone = bootstrap.nodes.first { $0.id == node }?.descriptor.zone
        let groups = bootstrap.groupTable.groups
        return NodeConfiguration(
            cluster: bootstrap.cluster, node: node, zone: zone ?? NodeDescriptor.ownZone(of: node),
            roles: .all, peers: peers, voters: groups.first?.voters ?? [], groups: groups.map(\.id))
    }
}
