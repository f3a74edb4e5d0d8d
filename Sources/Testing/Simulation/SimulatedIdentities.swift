import Catalog
import Cryptography
import IORuntime
import Node
import Placement
import Primitives
import SimulatedRuntime

/// The first access key of a simulated cluster.
package struct SimulatedCredentials: Sendable, Equatable {
    package let accessKey: String
    package let secret: String
}

/// Generates the node identities that `holdfast init` would, but without certificates, since the
/// simulation has no TLS.
struct SimulatedIdentities {
    static let peerPort: UInt16 = 9200
    static let edgePort: UInt16 = 9000
    static let adminPort: UInt16 = 9100
    static let httpsPort: UInt16 = 9400

    /// Enough partitions for every set of three homes among five nodes.
    static let partitionBits = 8

    let credentials = SimulatedCredentials(
        accessKey: "HF0123456789ABCDEF", secret: "secretOfTheSimulatedCluster")
    private let plans: [NewCluster.NodePlan]
    private let settings: SimulatedClusterSettings

    init(_ settings: SimulatedClusterSettings) {
        self.settings = settings
        self.plans = (1...settings.nodeCount).map { number in
            Self.plan(
                NodeID(UInt32(number)),
                zone: settings.zones[(number - 1) % settings.zones.count],
                usesName: settings.usesNames)
        }
    }

    /// Returns the address of a node's machine.
    static func host(of node: NodeID) -> String { "10.0.0.\(node)" }

    static func plan(_ node: NodeID, zone: String, usesName: Bool = false) -> NewCluster.NodePlan {
        func address(_ port: UInt16) -> SocketAddress {
            SocketAddress(host: Self.host(of: node), port: port)
        }
        var plan = NewCluster.NodePlan(
            node: node, zone: zone, peer: address(Self.peerPort), edge: address(Self.edgePort),
            https: address(Self.httpsPort), admin: address(Self.adminPort))
        if usesName { plan.address.host = "n\(node)" + NameServer.suffix }
        return plan
    }

    /// Returns the identity of a node that joins a running cluster, or `nil` if no existing node
    /// has the master keys.
    static func joining(
        as record: NodeRecord, among others: [NodeIdentity], voters: [NodeID]
    ) -> NodeIdentity? {
        guard let first = others.first, let ring = others.lazy.compactMap(\.masterKeys).first else {
            return nil
        }
        let plan = Self.plan(record.id, zone: record.descriptor.zone)
        let known = others.map { ($0.configuration.node, $0.configuration.address) }
        let address = SocketAddress(record.address) ?? plan.peer
        return NodeIdentity(
            configuration: NodeConfiguration(
                cluster: first.configuration.cluster, node: plan.node, zone: plan.zone,
                roles: record.roles, peer: plan.peer, edge: plan.edge, https: plan.https,
                admin: plan.admin,
                peers: Dictionary(
                    known + [(plan.node, address)], uniquingKeysWith: { _, last in last }),
                voters: voters, groups: first.configuration.groups),
            authority: first.authority, node: first.node, server: first.server,
            masterKeys: record.roles.contains(.meta) ? ring : nil, bootstrap: nil)
    }

    func make(randomness: (Int) -> [UInt8]) throws -> [NodeIdentity] {
        guard let cluster = ClusterID(bytes: randomness(16)),
            let masterKey = SymmetricKey(bytes: randomness(SymmetricKey.sizeBytes))
        else { brokenInvariant("the random bytes have the requested size") }
        let master = MasterKey(masterKey)
        let whole = try NewCluster.bootstrap(
            cluster: cluster, nodes: self.plans, dataGroups: self.settings.dataGroups,
            accessKey: self.credentials.accessKey,
            secret: self.credentials.secret,
            urlKeySeed: randomness(Ed25519PrivateKey.seedSizeBytes), master: master,
            partitionBits: Self.partitionBits, randomness: randomness)
        let bootstrap = self.adapted(whole)
        let voters = NewCluster.voters(of: self.plans)
        let peers = Dictionary(uniqueKeysWithValues: self.plans.map { ($0.node, $0.address) })
        let none = CertifiedKey(certificatePEM: "", keyPEM: "")
        return self.plans.map { plan in
            let isVoter = voters.contains(plan.node)
            let isMeta = isVoter || self.settings.hasSpareVoters
            return NodeIdentity(
                configuration: NodeConfiguration(
                    cluster: cluster, node: plan.node, zone: plan.zone,
                    roles: isMeta ? .all : [.store, .edge], peer: plan.peer, edge: plan.edge,
                    https: plan.https, admin: plan.admin, peers: peers, voters: voters,
                    groups: NewCluster.groups(dataGroups: self.settings.dataGroups)),
                authority: "", node: none, server: none,
                masterKeys: isMeta ? MasterKeyRing(master) : nil,
                bootstrap: isVoter ? bootstrap : nil)
        }
    }

    /// Restricts a bootstrap to the slots that the run uses, and gives spare voters
    /// the meta role, as the settings require.
    private func adapted(_ whole: Bootstrap) -> Bootstrap {
        let key = whole.firstAccessKey
        let fixed = [key.id.slot, IndexList(.buckets, of: key.owner).slot, AccountPolicy.slot]
        let used = Set(self.settings.buckets.map(\.slot) + fixed).sorted()
        let slots = used.compactMap { slot in
            whole.groupTable.group(owning: slot).map { group in
                SlotAssignment(slots: SlotRange(first: slot, last: slot), group: group)
            }
        }
        return Bootstrap(
            cluster: whole.cluster, firstAccessKey: whole.firstAccessKey,
            urlKey: whole.urlKey,
            nodes: whole.nodes.map { record in
                NodeRecord(
                    descriptor: record.descriptor, address: record.address,
                    roles: self.settings.hasSpareVoters ? .all : record.roles)
            },
            layout: whole.layout,
            groupTable: GroupTable(
                version: whole.groupTable.version, groups: whole.groupTable.groups,
                slots: self.settings.hasAllSlots ? whole.groupTable.slots : slots))
    }
}
