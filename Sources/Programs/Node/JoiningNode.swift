import Catalog
import Cryptography
import IORuntime
import Placement
import Primitives

/// Creates the record and identity of a node that `holdfast node add` adds to a running cluster.
package struct JoiningNode: Sendable {
    /// The operator's choices. Everything else is derived from the existing nodes.
    package struct Preferences: Sendable {
        /// The zone, or `nil` to choose one as `zone(of:among:)` does.
        package var zone: String?
        package var host: String?
        /// The port to which the node's ID is added, as in `holdfast init`.
        package var basePort: Int?
        package var roles: NodeRoles

        package init(
            zone: String? = nil, host: String? = nil, basePort: Int? = nil, roles: NodeRoles = .all
        ) {
            self.zone = zone
            self.host = host
            self.basePort = basePort
            self.roles = roles
        }
    }

    private let directory: String
    private let identity: OperatorIdentity
    private let masterKeys: MasterKeyRing
    private let preferences: Preferences

    /// Reads the master keys from the cluster directory, which the meta role needs.
    /// Blocks.
    ///
    /// - Throws: `OperatorError` if the directory or the keys can't be read.
    package init(
        _ identity: OperatorIdentity, clusterDirectory: String, preferences: Preferences,
        _ files: any FileSystem
    ) throws(OperatorError) {
        self.directory = clusterDirectory
        self.identity = identity
        self.preferences = preferences
        let directories = try OperatorIdentity.identityDirectories(in: clusterDirectory, files)
        do throws(MasterKeyFilesError) {
            let held = try MasterKeyFiles(identityDirectories: directories, files)
            guard let ring = MasterKeyRing(held.keys) else { throw .tooManyKeys }
            self.masterKeys = ring
        } catch {
            throw .refused("cannot read the master keys in \(clusterDirectory): \(error)")
        }
    }

    /// Returns the record to register in group 0.
    package func record(_ node: NodeID, among nodes: [NodeRecord]) -> NodeRecord {
        NodeRecord(
            descriptor: NodeDescriptor(
                id: node, zone: self.preferences.zone ?? Self.zone(of: node, among: nodes)),
            address: self.plan(node, zone: "").peer.description,
            roles: self.preferences.roles)
    }

    /// Returns the zone with the fewest active nodes, breaking ties by name. If every node has its
    /// own zone, so does the new one.
    private static func zone(of node: NodeID, among nodes: [NodeRecord]) -> String {
        if nodes.allSatisfy({ $0.descriptor.zone == NodeDescriptor.ownZone(of: $0.id) }) {
            return NodeDescriptor.ownZone(of: node)
        }
        let counts = Dictionary(grouping: nodes, by: \.descriptor.zone)
            .mapValues { $0.count { $0.descriptor.state == .active } }
        return counts.min { ($0.value, $0.key) < ($1.value, $1.key) }?.key ?? "a"
    }

    private func plan(_ node: NodeID, zone: String) -> NewCluster.NodePlan {
        let known = self.identity.configuration
        let base = self.preferences.basePort ?? Int(known.edge.port) - Int(known.node.rawValue)
        func isAnywhere(_ address: SocketAddress) -> Bool {
            address.host == known.peer.host && !address.isLoopback
        }
        return NewCluster.NodePlan(
            node: node, zone: zone, host: self.preferences.host ?? known.peer.host, base: base,
            exposesHTTP: isAnywhere(known.edge), exposesAdmin: isAnywhere(known.admin))
    }

    /// Issues the node's identity. It isn't listed as a voter: the groups add it through their
    /// logs.
    ///
    /// - Throws: `OperatorError.certificate` if the certificates can't be issued.
    package func identity(
        of record: NodeRecord, among nodes: [NodeRecord], voters: [NodeID], groups: [GroupID],
        now: Timestamp
    ) throws(OperatorError) -> NodeIdentity {
        let plan = self.plan(record.id, zone: record.descriptor.zone)
        let known = (nodes + [record]).filter { !$0.isRemoved }.compactMap { record in
            SocketAddress(record.address).map { (record.id, $0) }
        }
        let peers = Dictionary(known, uniquingKeysWith: { _, last in last })
        let configuration = NodeConfiguration(
            cluster: self.identity.configuration.cluster, node: plan.node, zone: plan.zone,
            roles: record.roles, peer: plan.peer, edge: plan.edge, https: plan.https,
            admin: plan.admin, peers: peers, voters: voters.filter { peers[$0] != nil },
            groups: groups)
        do throws(CertificateError) {
            let authority = try CertificateAuthority(self.identity.authority)
            return NodeIdentity(
                configuration: configuration,
                authority: self.identity.authority.certificatePEM,
                node: try authority.issue(
                    node: plan.node, roles: record.roles, names: [plan.peer.host], now: now),
                server: try authority.issueServer(names: NewCluster.serverNames(plan), now: now),
                masterKeys: record.roles.contains(.meta) ? self.masterKeys : nil, bootstrap: nil)
        } catch { throw .certificate(error) }
    }

    package func identityDirectory(of node: NodeID) -> String {
        "\(self.directory)/node-\(node)/identity"
    }
}
