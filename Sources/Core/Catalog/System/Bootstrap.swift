import OrderedStorage
import Placement
import Primitives
import Wire

/// Creates a cluster from the state prepared by `holdfast init`. It is group 0's first command.
@Wire package struct Bootstrap: Command {
    package static let rules = CommandRules(
        tag: 32, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    package let cluster: ClusterID
    package let firstAccessKey: AccessKey
    package let linkKey: LinkKey
    @Limit(CatalogLimits.nodes) package let nodes: [NodeRecord]
    package let layout: Layout
    package let groupTable: GroupTable

    @Wire package enum Outcome: CommandOutcome {
        @Tag(64) case bootstrapped
        /// The cluster already exists, with this ID. Nothing changed.
        @Tag(65) case alreadyBootstrapped(ClusterID)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let rows = CatalogFamilies.rows
        if let present = try entry.view.cluster() { return .alreadyBootstrapped(present.id) }
        let cluster = Cluster(
            id: self.cluster, created: entry.now, firstAccessKey: self.firstAccessKey)
        entry.put(rows, CatalogKeys.cluster, cluster.row)
        entry.put(rows, CatalogKeys.layout, self.layout.row)
        entry.put(rows, CatalogKeys.groupTable, self.groupTable.row)
        entry.put(rows, CatalogKeys.linkKey(self.linkKey.id), self.linkKey.row)
        for node in self.nodes { entry.put(rows, CatalogKeys.node(node.id), node.row) }
        entry.system.setMaxNodeID(self.nodes.map(\.id).max() ?? NodeID(0))
        try entry.system.countNodesChange()
        // The key that wrapped the initial secrets becomes the wrapping key.
        if let key = WrappedSecret.masterKey(of: self.linkKey.wrappedPrivateKey) {
            entry.secrets.setMasterKeys(MasterKeys(wrapping: key))
        }
        try entry.secrets.count(self.linkKey.wrappedPrivateKey, isAdded: true)
        try entry.secrets.count(self.firstAccessKey.wrappedSecret, isAdded: true)
        return .bootstrapped
    }
}
