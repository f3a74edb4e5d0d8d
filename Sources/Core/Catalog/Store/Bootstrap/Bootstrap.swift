import OrderedStorage
import Placement
import Primitives
import Wire

/// Creates a cluster from the state prepared by `holdfast init`. It is group 0's first command.
@Wire public struct Bootstrap: Command {
    public static let rules = CommandRules(
        tag: 32, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    public let cluster: ClusterID
    public let firstAccessKey: AccessKey
    public let urlKey: URLKey
    @Limit(CatalogLimits.nodes) public let nodes: [NodeRecord]
    public let layout: Layout
    public let groupTable: GroupTable

    @Wire public enum Outcome: CommandOutcome {
        @Tag(64) case bootstrapped
        /// The cluster already exists, with this ID. Nothing changed.
        @Tag(65) case alreadyBootstrapped(ClusterID)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.view.cluster() { return .alreadyBootstrapped(present.id) }
        let cluster = Cluster(
            id: self.cluster, created: entry.now, firstAccessKey: self.firstAccessKey)
        entry.put(Tables.cluster.key, cluster)
        entry.put(Tables.layout.key, self.layout)
        entry.put(Tables.groupTable.key, self.groupTable)
        entry.put(Tables.urlKeys[Array(self.urlKey.id.utf8)], self.urlKey)
        entry.system.setMaxNodeID(self.nodes.map(\.id).max() ?? NodeID(0))
        try entry.system.setNodes(self.nodes)
        // The key that wrapped the initial secrets becomes the wrapping key.
        if let key = WrappedSecret.masterKey(of: self.urlKey.wrappedPrivateKey) {
            entry.secrets.setMasterKeys(MasterKeys(wrapping: key))
        }
        try entry.secrets.count(self.urlKey.wrappedPrivateKey, isAdded: true)
        try entry.secrets.count(self.firstAccessKey.wrappedSecret, isAdded: true)
        return .bootstrapped
    }
}
