import Catalog
import Primitives
import Testing
import Wire

@Suite struct ListingSizeTests {
    @Test func `the computed size of a page of objects is that of its encoding`() throws {
        let checksums = [
            ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4]),
            ObjectChecksum(algorithm: .crc32c, value: [1, 2, 3, 4], partCount: 3),
        ]
        var page = ObjectPage([.commonPrefix([0x61, 0x2f])], next: .after([0x62]))
        for count in 0...checksums.count {
            let object = ListedObject(
                key: try #require(ObjectKey("b/c")), version: VersionID(position: 7), size: 9,
                modified: Timestamp(milliseconds: 1), etag: try #require(ObjectETag("abc")),
                checksums: Array(checksums.prefix(count)))
            page.items.append(.entry(object))
            #expect(PathsQuery.sizeBytes(of: page) == page.encoded.count)
        }
    }
}
