import Catalog
import Placement
import Primitives
import Signing
import TestSupport
import Testing
import Wire

struct CacheSiteTests {
    @Test func `a cache node's record keeps its site`() throws {
        var site = CacheSite(
            url: "https://cache.example.net",
            networks: ["10.1.0.0/16", "2001:db8::/32"].compactMap { IPNetwork($0) },
            maxStaleness: .seconds(CacheSite.stalenessSeconds.upperBound), allowsForwarding: true)
        site.location = GeoLocation("38.72,-9.14")
        site.attractsUsers = true
        let record = NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(6), zone: "branch"), address: "10.1.0.1:9206",
            roles: .cache, cacheSite: site)
        try expectEqual(NodeRecord(decoding: record.encoded), record)
    }
}
