import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct ReferenceCountingTests {
    /// Returns a group with chunks that are shared between objects, repeated within one, and
    /// unreferenced.
    private static func group() throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        for counter in 1...40 as ClosedRange<UInt64> {
            try group.send(
                put("\(counter)", chunks: [chunk(counter), chunk(1), chunk(counter + 100)]))
        }
        try group.send(put("small"))
        try group.send(delete("7"))
        return group
    }

    private func miscount(_ counter: UInt64, by delta: Int64, in group: CatalogGroup) throws {
        let correction = CorrectReferences(
            asOf: group.index,
            chunks: [.init(key: chunkKey(counter), delta: delta, sealedLength: 116)])
        try expectEqual(group.apply(operation: correction), .chunks([.done]))
    }

    @Test func `correct counts produce matching sums`() throws {
        let sums = try Self.group().recount(ReferenceSums())
        expectEqual(sums.differing, [])
        expectEqual(sums.chunks, 80)
        expectEqual(sums.references, 3 * 39)
    }

    @Test(
        arguments: [
            [(1, 2)], [(1, -1)], [(3, 1), (4, -1)], [(500, 1)], [(7, 3), (107, 1), (9, -1)],
        ] as [[(UInt64, Int64)]])
    func `a wrong count is found and corrected exactly`(
        miscounts: [(counter: UInt64, delta: Int64)]
    ) throws {
        let group = try Self.group()
        for miscount in miscounts {
            try self.miscount(miscount.counter, by: miscount.delta, in: group)
        }
        let parts = try group.recount(ReferenceSums()).differing
        #expect(!parts.isEmpty)
        var corrections: [CorrectReferences.Correction] = []
        for part in parts {
            corrections += try group.recount(ReferenceTally(part, limit: 100)).corrections(
                in: group.view)
        }
        expectEqual(
            Set(corrections.map { "\($0.key) \($0.delta)" }),
            Set(miscounts.map { "\(chunkKey($0.counter)) \(-$0.delta)" }))
        try group.apply(operation: CorrectReferences(asOf: group.index, chunks: corrections))
        try expectEqual(group.recount(ReferenceSums()).differing, [])
    }

    @Test func `a part with too many chunks is counted in narrower parts`() throws {
        let group = try Self.group()
        let whole = ReferencePart(bits: 1, value: 0)
        let tally = try group.recount(ReferenceTally(whole, limit: 5))
        #expect(tally.isOverfull)
        try expectEqual(tally.corrections(in: group.view), [])
        expectTrue(ReferencePart(bits: 16, value: 0).isDivisible)
        expectTrue(!ReferencePart(bits: 24, value: 0).isDivisible)
        try expectEqual(group.recount(ReferenceSums(within: whole)).differing, [])
        // The narrower parts that differ have every wrong count of the original part, and no other.
        var narrow: [ChunkKey] = []
        for counter in 1...40 as ClosedRange<UInt64> {
            try self.miscount(counter, by: 1, in: group)
        }
        for part in try group.recount(ReferenceSums(within: whole)).differing {
            narrow += try group.recount(ReferenceTally(part, limit: 100)).corrections(
                in: group.view
            ).map(\.key)
        }
        let wide = try group.recount(ReferenceTally(whole, limit: 1_000)).corrections(
            in: group.view
        ).map(\.key)
        expectEqual(narrow.sorted(), wide)
        #expect(!wide.isEmpty && wide.count < 40)
    }

    @Test func `corrections from a snapshot stay valid after later changes`() throws {
        let group = try Self.group()
        try self.miscount(1, by: 2, in: group)
        let asOf = group.index
        let parts = try group.recount(ReferenceSums()).differing
        let tally = try group.recount(ReferenceTally(unwrap(parts.first), limit: 100))
        try group.send(delete("3"))
        try group.send(put("later", chunks: [chunk(1)]))
        try group.apply(
            operation: CorrectReferences(asOf: asOf, chunks: tally.corrections(in: group.view)))
        try expectEqual(group.recount(ReferenceSums()).differing, [])
    }
}
