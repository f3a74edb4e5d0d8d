import Catalog
import CatalogNames
import Primitives
import Testing
import Wire

@Suite struct QueryFormatTests {
    /// Round trips wouldn't detect reordered fields.
    @Test func `the field order of queries is stable`() {
        let photosBytes = "06000000" + "70686f746f73"
        let keyBytes = "01000000" + "61"
        let golden: [(CatalogQuery, String)] = [
            (.object(photos, key("a"), withManifest: true), "01" + photosBytes + keyBytes + "01"),
            (
                .manifest(photos, ManifestID(rawValue: 4)),
                "02" + photosBytes + "04000000000000000000000000000000"
            ),
            (
                AnyQuery(VersionQuery(.null, of: key("a"), in: photos, withManifest: false)),
                "71" + photosBytes + keyBytes + String(repeating: "00", count: 16) + "00"
            ),
        ]
        for (query, bytes) in golden { #expect(Hex.encode(query.encoded) == bytes) }
    }
}
