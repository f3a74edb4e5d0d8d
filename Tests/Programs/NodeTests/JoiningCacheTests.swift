import Catalog
import Cryptography
import Gateway
import IORuntime
import Node
import Placement
import Primitives
import Signing
import Testing
import Wire

struct JoiningCacheTests {
    @Test func `a cache node's identity has no keys, and is valid only for its own host`() throws {
        let disk = TestDisk()
        let cluster = try newCluster(["a", "b", "c"])
        let now = Timestamp(milliseconds: 1_767_225_600_000)
        for directory in ["/cluster", "/cluster/authority"] {
            try disk.files.makeDirectoryDurably(directory)
        }
        try disk.files.replace(
            "/cluster/authority/ca.pem", with: Array(cluster.authority.pem.certificatePEM.utf8))
        try disk.files.replace(
            "/cluster/authority/ca.key", with: Array(cluster.authority.pem.keyPEM.utf8))
        try cluster.identities[0].write(into: "/cluster/node-1/identity", disk.files)
        let joining = try JoiningNode(
            OperatorIdentity(clusterDirectory: "/cluster", now: now, disk.files),
            clusterDirectory: "/cluster",
            preferences: JoiningNode.Preferences(
                roles: .cache, url: PublicURL("https://cache.example.net")), disk.files)
        let store = NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(4), zone: "a"), address: "10.0.0.4:9204",
            roles: .store)
        let nodes = cluster.bootstrap.nodes + [store]

        let record = joining.record(NodeID(5), among: nodes)
        let identity = try joining.identity(
            of: record, among: nodes, voters: [NodeID(1)], groups: [.system], now: now)

        #expect(record.cacheSite == CacheSite(url: "https://cache.example.net"))
        #expect(record.descriptor.zone == "node-5")
        #expect(identity.masterKeys == nil)
        #expect(identity.configuration.peers.keys.sorted().map(\.rawValue) == [1, 2, 3, 5])
        #expect(try NodeConfiguration(text: identity.configuration.text) == identity.configuration)
        let (server, peer) = (
            try CertifiedNames(identity.server), try CertifiedNames(identity.node)
        )
        #expect(server.contains("cache.example.net"))
        #expect(!server.contains("localhost") && !peer.contains("localhost"))
    }

    @Test func `a cache node's record keeps its site`() throws {
        let site = CacheSite(
            url: "https://cache.example.net",
            networks: ["10.1.0.0/16", "2001:db8::/32"].compactMap { IPNetwork($0) },
            maxStaleness: .seconds(CacheSite.stalenessSeconds.upperBound), allowsForwarding: true)
        let record = NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(6), zone: "branch"), address: "10.1.0.1:9206",
            roles: .cache, cacheSite: site)
        #expect(try NodeRecord(decoding: record.encoded) == record)
    }
}
