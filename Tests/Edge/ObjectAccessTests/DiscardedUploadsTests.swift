import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Testing

@Suite struct DiscardedUploadsTests {
    @Test func `a visitor's discarded bytes count until deletion, and never against the owner`()
        throws
    {
        let (ledger, owner) = (DiscardedUploads(), try #require(OwnerID("ada")))
        let start = Instant(nanoseconds: 0)
        func visitor(_ link: String, _ address: String) -> Tenant {
            .anonymous(of: "ada", link: link, cacheNode: nil, address: address)
        }
        func charges(afterHours hours: Int) -> [UInt64] {
            [visitor("a", "10.0.0.2"), visitor("b", "10.0.0.1"), .user("ada")].map {
                ledger.bytes(by: $0, to: owner, at: start + .seconds(hours * 3_600))
            }
        }
        ledger.add(100, by: visitor("a", "10.0.0.1"), to: owner, at: start)
        #expect(charges(afterHours: 12) == [200, 100, 0])
        #expect(charges(afterHours: 13) == [0, 0, 0])
    }
}
