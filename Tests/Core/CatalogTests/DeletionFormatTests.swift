import Catalog
import CatalogNames
import Placement
import Primitives
import Testing
import Wire

@Suite struct DeletionFormatTests {
    static let operations: [CatalogOperation] = [
        .markChunksForDeletion(MarkChunksForDeletion(chunks: [chunkKey(1), chunkKey(2)])),
        .markChunksForDeletion(MarkChunksForDeletion(holder: NodeID(4), chunks: [chunkKey(1)])),
        .authoriseDeletions(
            AuthoriseDeletions(
                grace: .seconds(21_600),
                chunks: [.init(key: chunkKey(1), homes: [NodeID(1), NodeID(2)])])),
        .confirmDeletions(ConfirmDeletions(node: NodeID(4), chunks: [chunkKey(1)])),
        .forgetChunks([chunkKey(1)]),
        .reportBadCopy(ReportBadCopy(chunk: chunkKey(1), node: NodeID(2))),
        .correctReferences(
            CorrectReferences(
                asOf: LogIndex(5),
                chunks: [.init(key: chunkKey(1), delta: -2, sealedLength: 116)])),
    ]

    static let since = ChunkLifecycle.Unreferenced(
        index: LogIndex(5), time: Timestamp(milliseconds: 6))
    static let rows = [
        ChunkLifecycle.referenced(2), .unreferenced(since), .markedForDeletion(since),
        .authorised([NodeID(1), NodeID(2)]), .deleted(at: Timestamp(milliseconds: 7)),
    ].map { lifecycle in
        ChunkRow(
            lifecycle: lifecycle, sealedLength: 2, holders: [NodeID(4)], repair: RepairTests.repair,
            corrected: LogIndex(8))
    }

    @Test func `the encoding of deletion commands is stable`() {
        let key = { (counter: String) in Self.slot + "0900000000000000" + counter }
        let one = key("0100000000000000")
        let golden = [
            "80" + "00" + "02000000" + one + key("0200000000000000"),
            "80" + "01" + "04000000" + "01000000" + one,
            "81" + "0097490100000000" + "01000000" + one + "02" + "01000000" + "02000000",
            "82" + "04000000" + "01000000" + one,
            "83" + "01000000" + one,
            "84" + one + "02000000",
            "85" + "0500000000000000" + "01000000" + one + "feffffffffffffff" + "74000000"
                + "00000000",
        ]
        #expect(Self.operations.map { Hex.encode($0.encoded) } == golden)
    }

    @Test func `the encoding of each lifecycle stage is stable`() {
        let since = "0500000000000000" + "0600000000000000"
        let golden = [
            "01" + "0200000000000000", "02" + since, "03" + since,
            "04" + "02" + "01000000" + "02000000", "05" + "0700000000000000",
        ]
        #expect(Self.rows.map { Hex.encode($0.lifecycle.encoded) } == golden)
    }

    @Test func `a deletion without homes or with a negative grace period is rejected`() {
        let homeless = AuthoriseDeletions(
            grace: .zero, chunks: [.init(key: chunkKey(1), homes: [])])
        let early = AuthoriseDeletions(grace: .seconds(-1), chunks: [])
        for refused in [homeless, early] {
            #expect(throws: FormatError.self) { try AuthoriseDeletions(decoding: refused.encoded) }
        }
    }

    private static let slot = Hex.encode([
        UInt8(truncatingIfNeeded: photos.slot.rawValue), UInt8(photos.slot.rawValue >> 8),
    ])
}
