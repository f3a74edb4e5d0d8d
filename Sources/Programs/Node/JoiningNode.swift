import Catalog
import Cryptography
import Gateway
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
        /// The URL of a cache node, or `nil` to use its address.
        package var url: PublicURL?

        package init(
            zone: String? = nil, host: String? = nil, basePort: Int? = nil, roles: NodeRoles = .all,
            url: PublicURL? = nil
        ) {
            self.zone = zone
            self.host = host
            self.basePort = basePort
            self.roles = roles
            self.url = url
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
        let site = self.site(of: node)
        let neighbors = site == nil ? nodes.filter { $0.cacheSite == nil } : []
        return NodeRecord(
            descriptor: NodeDescriptor(
                id: node, zone: self.preferences.zone ?? Self.zone(of: node, among: neighbors)),
            address: self.plan(node, zone: "").peer.description,
            roles: self.preferences.roles, cacheSite: site)
    }

    /// Returns the initial settings of a cache node, or `nil` for any other node.
    func site(of node: NodeID) -> CacheSite? {
        guard self.preferences.roles.contains(.cache) else { return nil }
        let plan = self.plan(node, zone: "")
        let own = plan.https.isLoopback ? "http://\(plan.edge)" : "https://\(plan.https)"
        return CacheSite(url: (self.preferences.url ?? PublicURL(own))?.description ?? own)
    }

    /// Checks that a cache node doesn't share its host with another node. Browsers would send it
    /// that node's cookies, and its certificate would be valid for that node.
    static func checkHasOwnHost(_ site: CacheSite, among nodes: [NodeRecord]) throws(OperatorError)
    {
        let host = Self.host(of: site)
        for node in nodes where node.isPeer {
            guard let address = SocketAddress(node.address), address.host == host else { continue }
            throw .refused(
                "a cache node needs its own host, but \(address.host) is that of node \(node.id); "
                    + "pass another --host or --url")
        }
    }

    /// Returns the host name or IP address in a site's URL.
    private static func host(of site: CacheSite) -> String? {
        PublicURL(site.url).map { $0.name.filter { $0 != "[" && $0 != "]" } }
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
        // A cache node knows only the edges, and its certificates are valid only for its own host.
        let cacheHost = record.cacheSite.flatMap(Self.host)
        let others = nodes.filter { $0.isPeer && (cacheHost == nil || $0.roles.contains(.edge)) }
        let known = (others + [record]).compactMap { record in
            SocketAddress(record.address).map { (record.id, $0) }
        }
        let peers = Dictionary(known, uniquingKeysWith: { _, last in last })
        let configuration = NodeConfiguration(
            cluster: self.identity.configuration.cluster, node: plan.node, zone: plan.zone,
            roles: record.roles, peer: plan.peer, edge: plan.edge, https: plan.https,
            admin: plan.admin, peers: peers,
            voters: cacheHost == nil ? voters.filter { peers[$0] != nil } : [],
            groups: groups)
        do throws(CertificateError) {
            let authority = try CertificateAuthority(self.identity.authority)
            return NodeIdentity(
                configuration: configuration,
                authority: self.identity.authority.certificatePEM,
                node: try authority.issue(
                    node: plan.node, roles: record.roles,
                    names: cacheHost == nil ? [plan.peer.host] : [], now: now),
                server: try authority.issueServer(
                    names: cacheHost.map { [$0] } ?? NewCluster.serverNames(plan), now: now),
                masterKeys: record.roles.contains(.meta) ? self.masterKeys : nil, bootstrap: nil)
        } catch { throw .certificate(error) }
    }

    package func identityDirectory(of node: NodeID) -> String {
        "\(self.directory)/node-\(node)/identity"
    }
}
