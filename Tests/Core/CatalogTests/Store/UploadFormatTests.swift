import Catalog
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct UploadFormatTests {
    @Test func `a manifest row can be decoded without its key`() throws {
        let roots = [
            Manifest.chunks([chunk(1)]), .inline(name: chunk(2).name, sealed: [1]),
            .parts(UploadTests.table([(1, 5)])),
        ]
        for root in roots {
            try expectEqual(ManifestRow(decoding: root.encoded), .root(root))
        }
        for part in UploadTests.parts {
            try expectEqual(ManifestRow(decoding: part.encoded), .part(part))
        }
        expectEqual(ManifestRow.root(roots[0]).chunks, [chunk(1)])
        expectEqual(ManifestRow.part(UploadTests.parts[0]).chunks, [chunk(1)])
        #expect(ManifestRow.part(UploadTests.parts[1]).chunks.isEmpty)
    }

    @Test func `row decoders never trap, and accepted input encodes to the same bytes`() {
        var random = SeededGenerator(seed: 5)
        let samples =
            [
                UploadTests.opened.encoded, UploadTests.completed.encoded,
                Manifest.parts(UploadTests.table([(1, 5), (2, 5), (3, 4), (9, 4)])).encoded,
                UploadTests.set([1, 2, 5, 9]).encoded,
            ] + UploadTests.parts.map(\.encoded)
        for round in 0..<8_000 {
            var bytes = samples[round % samples.count]
            for _ in 0..<Int.random(in: 1...2, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                bytes[place] =
                    Bool.random(using: &random) ? .random(in: 0...3, using: &random) : .max
            }
            if let row = try? ManifestRow(decoding: bytes) { expectEqual(row.encoded, bytes) }
            if let row = try? Upload(decoding: bytes) { expectEqual(row.encoded, bytes) }
            if let row = try? CompletedUpload(decoding: bytes) { expectEqual(row.encoded, bytes) }
            if let set = try? PartSet(decoding: bytes) { expectEqual(set.encoded, bytes) }
        }
    }

    @Test(arguments: [0, 1, 4, 5, 9, 10, 13, 14, 20])
    func `looking up a part by offset matches a linear search`(position: UInt64) {
        let parts: [(Int, UInt64)] = [(1, 5), (2, 5), (3, 0), (4, 4), (9, 1)]
        var start: UInt64 = 0
        var expected: (Int, UInt64)?
        for (number, size) in parts {
            if position >= start, position < start + size { expected = (number, start) }
            start += size
        }
        let table = UploadTests.table(parts)
        expectEqual(table.sizeBytes, 15)
        expectEqual(table.partCount, 5)
        let found = table.part(at: position)
        expectEqual((found?.number).map { Int($0.rawValue) }, expected?.0)
        expectEqual(found?.start, expected?.1)
        if let found { expectEqual(table.part(found.number), found) }
    }

    @Test func `a part table rejects unordered parts and oversized objects`() {
        var table = UploadTests.table([(2, 5)])
        let before = table
        let refused = [
            table.append(unwrap(PartNumber(2)), sizeBytes: 5),
            table.append(unwrap(PartNumber(1)), sizeBytes: 5),
            table.append(.max, sizeBytes: CatalogLimits.objectBytes),
        ]
        expectEqual(refused, [false, false, false])
        expectEqual(table, before)
        expectNil(PartNumber(0))
        expectNil(PartNumber(10_001))
        expectNil(PartNumber.max.next)
    }

    @Test(arguments: [
        ([3], true), ([5, 6], true), ([1, 2, 10], true), ([], true), ([4], false), ([8], false),
        ([2, 3, 4], false), ([1, 9, 10], false), ([1, 5, 7], false),
    ])
    func `a command that both includes and omits a part is rejected`(
        leftOut: [Int], isReadable: Bool
    ) {
        let complete = CompleteUpload(
            upload: UploadTests.upload, key: key("u"), revision: 1,
            parts: UploadTests.table([(4, 5), (7, 5), (8, 5), (9, 4)]),
            leftOut: UploadTests.set(leftOut), etag: tag("e"))
        let decoded = try? CompleteUpload(decoding: complete.encoded)
        #expect(decoded == (isReadable ? complete : nil))
    }

    @Test func `deduplication positions must be in range and distinct`() {
        func isReadable(_ deduplication: Deduplication) -> Bool {
            let content = ObjectContent(
                .chunks([chunk(1), chunk(2)]), placedBy: LayoutVersion(1),
                sealedFor: photosVersion, deduplication: deduplication)
            return (try? ObjectContent(decoding: content.encoded)) == content
        }
        #expect(isReadable(Deduplication(shared: [1])))
        #expect(!isReadable(Deduplication(shared: [2])))
        #expect(!isReadable(Deduplication(shared: [1, 0])))
        #expect(!isReadable(Deduplication(shared: [1, 1])))
    }
}
