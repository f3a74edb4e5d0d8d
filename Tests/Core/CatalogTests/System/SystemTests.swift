import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct SystemTests {
    static func bootstrap() throws -> Bootstrap {
        let nodes = (1...5).map { number in
            NodeRecord(
                descriptor: NodeDescriptor(
                    id: NodeID(UInt32(number)), zone: "zone-\((number + 1) / 2)"),
                address: "127.0.0.1:700\(number)", roles: .all)
        }
        let groups = (0...4).map {
            GroupDescriptor(
                id: GroupID($0), voters: nodes.map(\.id), preferredLeader: NodeID($0 + 1))
        }
        return Bootstrap(
            cluster: unwrap(ClusterID(bytes: Array(0..<16))),
            firstAccessKey: AccessKey(
                id: accessKeyID("AKIDFIRST"), owner: alice, state: .active,
                wrappedSecret: [1, 2]),
            urlKey: URLKey(
                id: "link-1", algorithm: .ed25519, publicKey: [3], wrappedPrivateKey: [4]),
            nodes: nodes,
            layout: try LayoutBuilder.build(
                version: LayoutVersion(1), nodes: nodes.map(\.descriptor), partitionBits: 6),
            groupTable: GroupTable(version: 1, dividingSlotsAmong: groups))
    }

    @Test func `only an edge sets its ports, and the operator's changes keep them`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        let (node, ports) = (bootstrap.nodes[0], EdgePorts(http: 80, https: nil))
        let set = SetEdgePorts(ports, of: node.id)
        expectEqual(set.proposer, .node(node.id))
        try expectEqual(group.apply(operation: set), .init(SetEdgePorts.Outcome.edgePortsSet))
        try expectEqual(group.apply(operation: RegisterNode(node.with(.draining))), .nodeRegistered)
        let stored = try #require(try group.view.node(node.id))
        #expect(stored.edgePorts == ports && stored.descriptor.state == .draining)
    }

    @Test(arguments: [
        ("files.example.com:9201", true), ("[fd00::1]:9201", true), ("files", false),
        (":9201", false), ("a:65536", false), ("a; script-src *:1", false),
    ])
    func `a node sets its own address, if it is well formed`(address: String, isSet: Bool) throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        let node = bootstrap.nodes[0]
        let set = SetNodeAddress(address, of: node.id)
        expectEqual(set.proposer, .node(node.id))
        try group.apply(operation: set)
        #expect(try group.view.node(node.id)?.address == (isSet ? address : node.address))
    }

    @Test func `the version rises only when all nodes support it, and never falls`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        let (nodes, next) = (bootstrap.nodes.map(\.id), ClusterVersion(2))
        try expectEqual(group.propose(RaiseClusterVersion(to: next)), .nodesBehind(nodes))
        for node in nodes { _ = try group.propose(SetNodeVersion(next, of: node)) }
        try expectEqual(group.propose(SetNodeVersion(.first, of: nodes[0])), .nodeVersionSet)
        try expectEqual(group.propose(RaiseClusterVersion(to: next)), .nodesBehind([nodes[0]]))
        try group.apply(operation: RegisterNode(bootstrap.nodes[0].with(.removed)))
        try expectEqual(group.propose(RaiseClusterVersion(to: next)), .clusterVersion(next))
        try expectEqual(group.propose(RaiseClusterVersion(to: .first)), .clusterVersion(next))
        try expectEqual(group.propose(SetNodeVersion(.first, of: nodes[1])), .nodeVersionRefused)
    }

    @Test func `a cluster is bootstrapped once`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try expectEqual(group.view.answer(AnyQuery(ClusterQuery())), .absent)
        try expectEqual(group.apply(operation: bootstrap), .bootstrapped)
        try expectEqual(group.apply(operation: bootstrap), .alreadyBootstrapped(bootstrap.cluster))
        try expectEqual(group.view.nodes(), bootstrap.nodes)
        try expectEqual(
            group.view.answer(AnyQuery(GroupTableQuery())),
            .found(AnyAnswer(bootstrap.groupTable, to: GroupTableQuery.self)))
        try expectEqual(
            group.view.answer(AnyQuery(URLKeysQuery())).withoutSecrets,
            .found(AnyAnswer([bootstrap.urlKey.withoutPrivateKey], to: URLKeysQuery.self)))
    }

    @Test func `only tables newer than the known versions are returned`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try expectEqual(group.view.answer(AnyQuery(TablesQuery(known: TableVersions()))), .absent)
        try group.apply(operation: bootstrap)
        let nodes = ClusterTables.Nodes(version: 1, records: bootstrap.nodes)
        try expectEqual(
            group.view.answer(AnyQuery(TablesQuery(known: TableVersions()))),
            .found(
                AnyAnswer(
                    ClusterTables(
                        layout: bootstrap.layout, groupTable: bootstrap.groupTable, nodes: nodes
                    ), to: TablesQuery.self)))
        var known = TableVersions(
            layout: bootstrap.layout.version, groupTable: bootstrap.groupTable.version, nodes: 1)
        try expectEqual(
            group.view.answer(AnyQuery(TablesQuery(known: known))),
            .found(AnyAnswer(ClusterTables(), to: TablesQuery.self)))
        expectEqual(
            CatalogAnswer.found(AnyAnswer(ClusterTables(), to: TablesQuery.self)).encoded.count, 7)

        // Registering an identical record isn't a change.
        try group.apply(operation: RegisterNode(bootstrap.nodes[0]))
        try expectEqual(
            group.view.answer(AnyQuery(TablesQuery(known: known))),
            .found(AnyAnswer(ClusterTables(), to: TablesQuery.self)))
        let drained = bootstrap.nodes[0].with(.draining)
        try group.apply(operation: RegisterNode(drained))
        let changed = ClusterTables.Nodes(
            version: 2, records: [drained] + bootstrap.nodes.dropFirst())
        try expectEqual(
            group.view.answer(AnyQuery(TablesQuery(known: known))),
            .found(AnyAnswer(ClusterTables(nodes: changed), to: TablesQuery.self)))
        // A requester that is ahead of a stale leader isn't sent older tables.
        known.nodes = 3
        try expectEqual(
            group.view.answer(AnyQuery(TablesQuery(known: known))),
            .found(AnyAnswer(ClusterTables(), to: TablesQuery.self)))
    }

    @Test func `the first access key is kept until it is delivered`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        try expectEqual(group.view.cluster()?.firstAccessKey, bootstrap.firstAccessKey)
        for _ in 0..<2 {
            try expectEqual(group.apply(operation: FinishBootstrap()), .bootstrapFinished)
            try expectEqual(
                group.view.cluster(),
                Cluster(
                    id: bootstrap.cluster, created: group.time, firstAccessKey: nil))
        }
    }

    @Test func `a node ID is never reused`() throws {
        let group = CatalogGroup(.system)
        try group.apply(operation: try Self.bootstrap())
        func record(_ id: UInt32, _ state: NodeState = .active) -> RegisterNode {
            RegisterNode(
                NodeRecord(
                    descriptor: NodeDescriptor(id: NodeID(id), zone: "z", state: state),
                    address: "h:1", roles: .store))
        }
        try expectEqual(group.apply(operation: record(8)), .nodeRegistered)
        try expectEqual(group.apply(operation: record(6)), .nodeIdentityUsed)
        try expectEqual(group.apply(operation: record(8, .removed)), .nodeRegistered)
        try expectEqual(group.view.node(NodeID(8))?.descriptor.state, .removed)
        try expectEqual(group.apply(operation: record(8, .removed)), .nodeRegistered)
        try expectEqual(group.apply(operation: record(8)), .nodeRemoved)
    }

    @Test func `only the state of a registered node can change`() throws {
        let group = CatalogGroup(.system)
        func register(_ address: String, _ state: NodeState = .active) throws -> CommandResult? {
            try group.apply(
                operation: RegisterNode(
                    NodeRecord(
                        descriptor: NodeDescriptor(id: NodeID(1), zone: "z", state: state),
                        address: address, roles: .all)))
        }
        try expectEqual(register("a:1"), CommandResult(RegisterNode.Outcome.nodeRegistered))
        try expectEqual(register("a:1"), CommandResult(RegisterNode.Outcome.nodeRegistered))
        try expectEqual(register("b:1"), CommandResult(RegisterNode.Outcome.nodeIdentityUsed))
        try expectEqual(
            register("a:1", .draining), CommandResult(RegisterNode.Outcome.nodeRegistered))
        try expectEqual(group.view.nodes().map(\.descriptor.state), [.draining])
    }

    @Test func `a configuration is stored together with its applied position`() throws {
        let group = CatalogGroup(.system)
        try expectEqual(group.view.answer(AnyQuery(ConfigurationQuery())), .absent)
        try group.apply(operation: FinishBootstrap())
        let before = try #require(try group.view.applied())
        let applied = try group.catalog.applyConfiguration(
            [1, 2, 3], at: before.index.next, term: before.term, reading: group.store)
        try group.store.write(applied.batch, .unlogged)
        try expectEqual(
            group.view.answer(AnyQuery(ConfigurationQuery())),
            .found(AnyAnswer([1, 2, 3], to: ConfigurationQuery.self)))
        try expectEqual(group.view.applied()?.index, before.index.next)
        try expectEqual(group.view.applied()?.time, before.time)
    }

    @Test func `a layout replaces only the expected version`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        let next = try LayoutBuilder.build(
            version: LayoutVersion(2), nodes: bootstrap.layout.nodes, partitionBits: 6)
        let set = SetLayout(expected: LayoutVersion(1), layout: next)
        try expectEqual(group.apply(operation: set), .layoutSet(LayoutVersion(2)))
        try expectEqual(group.apply(operation: set), .layoutSet(LayoutVersion(2)))
        let stale = try LayoutBuilder.build(
            version: LayoutVersion(3), nodes: bootstrap.layout.nodes, partitionBits: 6)
        try expectEqual(
            group.apply(operation: SetLayout(expected: LayoutVersion(1), layout: stale)),
            .layoutChanged(current: LayoutVersion(2)))
    }

    @Test func `a drain saves the layout`() throws {
        let group = CatalogGroup(.system)
        let bootstrap = try Self.bootstrap()
        try group.apply(operation: bootstrap)
        var nodes = bootstrap.layout.nodes
        nodes[0] = nodes[0].with(.draining)
        let next = try LayoutBuilder.rebuild(from: bootstrap.layout, nodes: nodes)
        try group.apply(operation: SetLayout(expected: LayoutVersion(1), layout: next))
        let former = try FormerLayoutQuery().answer(from: group.view).found
        expectEqual(former, bootstrap.layout)
    }

    @Test func `a group's version rises by a command or with adopted slots, and never falls`()
        throws
    {
        let (source, target) = (try CatalogGroup.withBucket(), try CatalogGroup.withBucket())
        // The previous release can't read the row, so its version must need none.
        let rows = try source.apply([CatalogCommand(SetGroupVersion(to: .release03))]).batch.changes
        for case .put(_, let key, _) in rows { #expect(key != [0x37]) }
        try expectEqual(source.view.clusterVersion(), .release03)
        for version in [ClusterVersion.release04, .release03] {
            try source.send(SetGroupVersion(to: version))
            try expectEqual(source.view.clusterVersion(), .release04)
        }

        let slots = SlotRange(first: Slot(rawValue: 7), last: Slot(rawValue: 7))
        try target.send(ClearImport(slots: slots, epoch: Epoch(2)))
        try target.send(AdoptSlots(slots: slots, epoch: Epoch(2), version: .release04))
        try expectEqual(target.view.clusterVersion(), .release04)
    }

    @Test func `a group table replaces only the expected version`() throws {
        let group = CatalogGroup(.system)
        let table = GroupTable(version: 1, groups: [], slots: [])
        let set = SetGroupTable(expected: 0, table: table)
        try expectEqual(group.apply(operation: set), .groupTableSet(version: 1))
        try expectEqual(group.apply(operation: set), .groupTableSet(version: 1))
        try expectEqual(
            group.apply(
                operation: SetGroupTable(
                    expected: 0, table: GroupTable(version: 2, groups: [], slots: []))),
            .groupTableChanged(current: 1))
    }

    /// A node may be compromised along with its keys.
    @Test
    func `ordinary nodes can't change membership, the layout or keys`()
        throws
    {
        let bootstrap = try Self.bootstrap()
        let operations: [AnyCommand] = [
            AnyCommand(SetLayout(expected: .none, layout: bootstrap.layout)),
            AnyCommand(SetGroupTable(expected: 0, table: bootstrap.groupTable)),
            AnyCommand(RegisterNode(bootstrap.nodes[0])), AnyCommand(OpenCommandStream(client)),
            AnyCommand(CreateAccessKey(bootstrap.firstAccessKey)),
            AnyCommand(DeleteAccessKey(bootstrap.firstAccessKey.id)),
            AnyCommand(SetAccessKeyState(id: bootstrap.firstAccessKey.id, state: .active)),
            AnyCommand(AddURLKey(bootstrap.urlKey)), AnyCommand(RemoveURLKey(id: "1")),
        ]
        let proposers: [CommandProposer] =
            [.operator, .leader, .operator, .edge] + Array(repeating: .operator, count: 5)
        // A meta node reads the proposer from the encoded command, with or without an identity.
        for identity in [
            nil, CommandIdentity(stream: client, sequence: 1, firstUnacknowledged: 1),
        ] {
            try expectEqual(
                operations.map {
                    try CatalogCommand.proposer(
                        ofEncoded: CatalogCommand(identity: identity, operation: $0).encoded)
                }, proposers)
        }
    }

    @Test func `URL signing keys can be added and removed, up to their limit`() throws {
        let group = CatalogGroup(.system)
        func urlKey(_ number: Int, public byte: UInt8 = 1) -> URLKey {
            URLKey(
                id: "key-\(number)", algorithm: .rsa, publicKey: [byte], wrappedPrivateKey: [2])
        }
        for number in 0..<CatalogLimits.urlKeys {
            try expectEqual(group.apply(operation: AddURLKey(urlKey(number))), .urlKeyAdded)
        }
        try expectEqual(group.apply(operation: AddURLKey(urlKey(0))), .urlKeyAdded)
        try expectEqual(group.apply(operation: AddURLKey(urlKey(0, public: 9))), .urlKeyTaken)
        try expectEqual(group.apply(operation: AddURLKey(urlKey(1_000))), .limitReached)
        try expectEqual(group.apply(operation: RemoveURLKey(id: "key-0")), .urlKeyRemoved)
        try expectEqual(group.apply(operation: AddURLKey(urlKey(1_000))), .urlKeyAdded)
    }

    @Test func `an owner's URL signing key covers only its own prefixes`() throws {
        let folders = try #require(
            URLKeyGrant(owner: alice, prefixes: ["photos/2026/", "music/"]))
        for name in ["photos/2026/a", "music/a/b"] { #expect(folders.covers(Array(name.utf8))) }
        for name in ["photos/2026", "photos/2027/a", "musics/a"] {
            #expect(!folders.covers(Array(name.utf8)))
        }
        #expect(try #require(URLKeyGrant(owner: alice)).covers(Array("photos/a".utf8)))
        for prefix in ["photos", "a/", "/", "", "Photos/"] {
            expectNil(URLKeyGrant(owner: alice, prefixes: [prefix]))
        }
    }

    @Test func `only group 0 accepts system commands, and it refuses data commands`() throws {
        let data = try CatalogGroup.withBucket()
        try expectEqual(data.apply(operation: FinishBootstrap()), .refused(.wrongGroup))
        let system = CatalogGroup(.system)
        try system.open(client)
        try expectEqual(system.send(put("a")), .refused(.wrongGroup))
    }
}
