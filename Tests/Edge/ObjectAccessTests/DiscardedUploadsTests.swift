import Catalog
import IORuntime
import ObjectAccess
import Primitives
import TestSupport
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
        expectEqual(charges(afterHours: 12), [200, 100, 0])
        expectEqual(charges(afterHours: 13), [0, 0, 0])
    }

    @Test func `replaced and aborted parts count once, against their sender`() throws {
        let (ledger, owner) = (DiscardedUploads(), try #require(OwnerID("ada")))
        let upload = UploadName(bucket: try #require(BucketName("ada")), id: UploadID(rawValue: 1))
        let now = Instant(nanoseconds: 0)
        ledger.notePart(.min, of: upload, bytes: 100, by: .user("eve"), to: owner, at: now)
        ledger.notePart(.min, of: upload, bytes: 1, by: .user("bob"), to: owner, at: now)
        for _ in 0..<2 { ledger.noteAbort(of: upload, at: now) }
        let charges = ["eve", "bob", "ada"].map { ledger.bytes(by: .user($0), to: owner, at: now) }
        expectEqual(charges, [100, 1, 0])
    }
}
