import Catalog
import Cryptography
import IORuntime
import MetaNode
import Placement
import Primitives
import Wire

/// Everything that `holdfast init` generates for a cluster. The operator copies each identity to
/// its machine, and keeps the certificate authority's key.
package struct NewCluster: Sendable {
    /// The ID, zone and addresses of one node.
    package struct NodePlan: Equatable, Sendable {
        package var node: NodeID
        package var zone: String
        package var peer: SocketAddress
        package var edge: SocketAddress
        package var https: SocketAddress
        package var admin: SocketAddress
        /// What the other nodes dial.
        package var address: SocketAddress
        /// Whether the node has the meta role even if it isn't a voter.
        package var hasAllRoles = false

        package init(
            node: NodeID, zone: String, peer: SocketAddress, edge: SocketAddress,
            https: SocketAddress, admin: SocketAddress
        ) {
            self.node = node
            self.zone = zone
            self.peer = peer
            self.edge = edge
            self.https = https
            self.admin = admin
            self.address = peer
        }

        /// Derives the addresses from a base port. Plain HTTP and the unauthenticated admin port
        /// listen on loopback unless they are exposed.
        ///
        /// - Parameters:
        ///   - zone: The failure domain, or `nil` to give the node its own.
        ///   - host: An IP address to listen on, or a name, to listen on all interfaces.
        ///   - base: The node listens on `base + position` for HTTP, and 100 (admin), 200 (peers)
        ///     and 400 (HTTPS) above that.
        ///   - position: The node's place among those on its host, from 1. Defaults to its ID.
        ///   - exposesHTTP: Whether plain HTTP listens on `host`.
        ///   - exposesAdmin: Whether the admin port listens on `host`.
        package init(
            node: NodeID, zone: String?, host: String, base: Int, position: Int? = nil,
            exposesHTTP: Bool,
            exposesAdmin: Bool
        ) {
            func address(_ offset: Int, isAnywhere: Bool = true) -> SocketAddress {
                let port = base + offset + (position ?? Int(node.rawValue))
                var address = SocketAddress(host: host, port: UInt16(clamping: port))
                if !address.isNumeric { address.host = "0.0.0.0" }
                if !isAnywhere, !address.isLoopback { address.host = "127.0.0.1" }
                return address
            }
            self.init(
                node: node, zone: zone ?? NodeDescriptor.ownZone(of: node), peer: address(200),
                edge: address(0, isAnywhere: exposesHTTP), https: address(400),
                admin: address(100, isAnywhere: exposesAdmin))
            self.address.host = host
        }
    }

    /// Why a cluster can't be created.
    package enum Failure: Error, Equatable, Sendable, CustomStringConvertible {
        case layout(LayoutError)
        case certificate(CertificateError)
        case badKey(String)

        package var description: String {
            switch self {
            case .layout(let error): "\(error)"
            case .certificate(let error): "\(error)"
            case .badKey(let key): "invalid access key ID '\(key)'"
            }
        }
    }

    /// The default number of data groups. With the system group, each of five nodes leads one.
    package static let defaultDataGroups = 4
    package static let defaultPartitionBits = 16
    /// The first voters run every group until further sets join, at a few megabytes each.
    package static let dataGroupsRange = 1...400

    /// Returns the Raft groups of a new cluster: the system group and the data groups.
    package static func groups(dataGroups: Int = Self.defaultDataGroups) -> [GroupID] {
        (0...dataGroups).map { GroupID(UInt32($0)) }
    }

    package static let firstOwner = "root"
    /// The name of the first user.
    package static let administrator = UserName.firstAdministrator

    package let cluster: ClusterID
    package let authority: CertificateAuthority
    package let identities: [NodeIdentity]
    /// The ID of the first access key. Its secret isn't stored in plain text anywhere in the
    /// cluster.
    package let accessKey: String
    package let secret: String
    package let bootstrap: Bootstrap

    /// Generates the keys, certificates and initial state of a cluster.
    ///
    /// - Parameters:
    ///   - id: The cluster's ID, or `nil` for a random one.
    ///   - password: The password of the first user, an administrator.
    ///   - accessKey: The first access key, or `nil` for a random one.
    ///   - buckets: The buckets with which that key's owner begins.
    ///   - randomness: Returns the given number of cryptographically secure random bytes.
    /// - Throws: `Failure.layout` if there are no nodes or exactly two, or `.certificate` if a
    ///   certificate can't be issued.
    package init(
        id: ClusterID? = nil, nodes: [NodePlan], dataGroups: Int = Self.defaultDataGroups,
        partitionBits: Int = Self.defaultPartitionBits, now: Timestamp,
        password: PasswordRecord, accessKey: InitialValues.Key? = nil, buckets: [BucketName] = [],
        randomness: (Int) -> [UInt8]
    ) throws(Failure) {
        guard let cluster = id ?? ClusterID(bytes: randomness(16)),
            let masterKey = SymmetricKey(bytes: randomness(SymmetricKey.sizeBytes))
        else { brokenInvariant("the random source returns the requested size") }
        self.cluster = cluster
        self.accessKey =
            accessKey?.id ?? AccessKeyID.operatorPrefix + Hex.encode(randomness(8)).uppercased()
        self.secret = accessKey?.secret ?? Base64.encodeForURL(randomness(30))
        let issuer: CertificateAuthority
        do {
            self.authority = try CertificateAuthority.create(cluster: cluster, now: now)
            issuer = try self.authority.createIntermediate(now: now)
        } catch { throw .certificate(error) }
        let master = MasterKey(masterKey)
        self.bootstrap = try Self.bootstrap(
            cluster: cluster, nodes: nodes, dataGroups: dataGroups, accessKey: self.accessKey,
            secret: self.secret, urlKeySeed: randomness(Ed25519PrivateKey.seedSizeBytes),
            master: master, partitionBits: partitionBits, randomness: randomness)
        let administrator = CreateUser(
            name: Self.administrator, isAdministrator: true, password: password,
            wrappedKey: Self.newKey(of: Self.administrator.drive, master, randomness))
        let owner = self.bootstrap.firstAccessKey.owner
        let creations: [CreateBucket] = buckets.map {
            .init(name: $0, owner: owner, wrappedKey: Self.newKey(of: $0, master, randomness))
        }
        let voters = Self.voters(of: nodes)
        let peers = Dictionary(uniqueKeysWithValues: nodes.map { ($0.node, $0.address) })
        var identities: [NodeIdentity] = []
        for plan in nodes {
            let isMeta = plan.hasAllRoles || voters.contains(plan.node)
            let configuration = NodeConfiguration(
                cluster: cluster, node: plan.node, zone: plan.zone,
                roles: isMeta ? .all : [.store, .edge], peer: plan.peer, edge: plan.edge,
                https: plan.https, admin: plan.admin, peers: peers, voters: voters,
                groups: Self.groups(dataGroups: dataGroups))
            do {
                identities.append(
                    NodeIdentity(
                        configuration: configuration,
                        authority: self.authority.pem.certificatePEM,
                        node: try issuer.issue(
                            node: plan.node, roles: configuration.roles, now: now),
                        server: try issuer.issueServer(names: configuration.serverNames, now: now),
                        intermediate: isMeta ? issuer : nil,
                        masterKeys: isMeta ? MasterKeyRing(master) : nil,
                        bootstrap: isMeta ? self.bootstrap : nil,
                        administrator: isMeta ? administrator : nil,
                        buckets: isMeta ? creations : []))
            } catch { throw .certificate(error) }
        }
        self.identities = identities
    }

    /// Generates a bucket's key, and returns it wrapped.
    private static func newKey(
        of bucket: BucketName, _ master: MasterKey, _ randomness: (Int) -> [UInt8]
    ) -> [UInt8] {
        master.wrap(
            randomness(SymmetricKey.sizeBytes), context: MetaSecrets.Context.bucket(bucket),
            nonce: randomness(MasterKey.nonceSizeBytes))
    }

    static func voterCount(among count: Int) -> Int { count >= 5 ? 5 : count >= 3 ? 3 : 1 }

    /// Chooses five voters, or three or one in smaller clusters, and returns them sorted. Each is
    /// taken from a zone with the fewest voters so far.
    package static func voters(of nodes: [NodePlan]) -> [NodeID] {
        let count = Self.voterCount(among: nodes.count)
        var votersInZone: [String: Int] = [:]
        var waiting = nodes.sorted { $0.node < $1.node }
        var voters: [NodeID] = []
        while voters.count < count, !waiting.isEmpty {
            let fewest = waiting.map { votersInZone[$0.zone, default: 0] }.min() ?? 0
            let place = waiting.firstIndex { votersInZone[$0.zone, default: 0] == fewest } ?? 0
            let next = waiting.remove(at: place)
            votersInZone[next.zone, default: 0] += 1
            voters.append(next.node)
        }
        return voters.sorted()
    }

    /// Builds the cluster's initial state, with its secrets wrapped by the master key.
    ///
    /// - Parameters:
    ///   - urlKeySeed: The seed of the private URL signing key, `Ed25519PrivateKey.seedSizeBytes`
    ///     long.
    ///   - partitionBits: The base-2 logarithm of the number of partitions, which can never change.
    /// - Throws: `Failure` if the access key is invalid or the nodes allow no layout.
    package static func bootstrap(
        cluster: ClusterID, nodes: [NodePlan], dataGroups: Int = Self.defaultDataGroups,
        accessKey: String, secret: String, urlKeySeed: [UInt8], master: MasterKey,
        partitionBits: Int = Self.defaultPartitionBits,
        randomness: (Int) -> [UInt8]
    ) throws(Failure) -> Bootstrap {
        guard let urlKey = Ed25519PrivateKey(seed: urlKeySeed) else {
            brokenInvariant("a URL signing key's seed has \(Ed25519PrivateKey.seedSizeBytes) bytes")
        }
        guard let id = AccessKeyID(accessKey), let owner = OwnerID(Self.firstOwner) else {
            throw .badKey(accessKey)
        }
        let descriptors = nodes.map { NodeDescriptor(id: $0.node, zone: $0.zone) }
        let voters = Self.voters(of: nodes)
        let layout: Layout
        do {
            layout = try LayoutBuilder.build(
                version: LayoutVersion(1), nodes: descriptors, partitionBits: partitionBits)
        } catch { throw .layout(error) }
        func wrap(_ secret: [UInt8], _ context: String) -> [UInt8] {
            master.wrap(secret, context: context, nonce: randomness(MasterKey.nonceSizeBytes))
        }
        // Assign the preferred leaders round-robin.
        let groups = Self.groups(dataGroups: dataGroups).enumerated().map { position, group in
            GroupDescriptor(
                id: group, voters: voters, preferredLeader: voters[position % voters.count])
        }
        return Bootstrap(
            cluster: cluster,
            firstAccessKey: AccessKey(
                id: id, owner: owner, state: .active,
                wrappedSecret: wrap(
                    Array(secret.utf8), MetaSecrets.Context.accessKey(id))),
            urlKey: URLKey(
                id: "1", algorithm: .ed25519, publicKey: urlKey.publicKeyBytes,
                wrappedPrivateKey: wrap(urlKeySeed, MetaSecrets.Context.urlKey("1"))),
            nodes: zip(nodes, descriptors).map { plan, descriptor in
                NodeRecord(
                    descriptor: descriptor, address: plan.address.description,
                    roles: plan.hasAllRoles || voters.contains(plan.node) ? .all : [.store, .edge])
            },
            layout: layout,
            groupTable: GroupTable(version: 1, dividingSlotsAmong: groups))
    }
}
