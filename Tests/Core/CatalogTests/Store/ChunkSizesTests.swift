import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct ChunkSizesTests {
    @Test(arguments: [(1_000, 0.0), (250, 0.2)])
    func `a sample estimates the size of all chunks, and of the large ones`(
        rows: Int, tolerance: Double
    ) throws {
        let group = try CatalogGroup.withBucket()
        for file in 0..<UInt64(100) {
            let chunks = (0..<UInt64(10)).map { chunk(file * 10 + $0, length: $0 < 5 ? 84 : 984) }
            try group.send(put("\(file)", chunks: chunks))
        }
        let query = ChunkSizesQuery(
            from: Slot(rawValue: 0), thresholdBytes: 1_000, rowsPerSlot: rows)
        let sizes = try #require(
            try group.view.answer(AnyQuery(query)).found(by: ChunkSizesQuery.self))
        let ratios = [Double(sizes.totalBytes) / 550_000, Double(sizes.largeBytes) / 500_000]
        for ratio in ratios { #expect(abs(ratio - 1) <= tolerance) }
        expectNil(sizes.next)
    }
}
