import Catalog
import Placement
import Primitives
import Testing
import Wire

@Suite struct DeletionFormatTests {
    static let operations: [AnyCommand] = [
        AnyCommand(MarkChunksForDeletion(chunks: [chunkKey(1), chunkKey(2)])),
        AnyCommand(MarkChunksForDeletion(holder: NodeID(4), chunks: [chunkKey(1)])),
        AnyCommand(
            AuthorizeDeletions(
                grace: .seconds(21_600),
                chunks: [.init(key: chunkKey(1), homes: [NodeID(1), NodeID(2)])])),
        AnyCommand(ConfirmDeletions(node: NodeID(4), chunks: [chunkKey(1)])),
        AnyCommand(ForgetChunks([chunkKey(1)])),
        AnyCommand(ReportBadCopy(chunk: chunkKey(1), node: NodeID(2))),
        AnyCommand(
            CorrectReferences(
                asOf: LogIndex(5),
                chunks: [.init(key: chunkKey(1), delta: -2, sealedLength: 116)])),
    ]

    static let since = ChunkLifecycle.Unreferenced(
        index: LogIndex(5), time: Timestamp(milliseconds: 6))
    static let rows = [
        ChunkLifecycle.referenced(2), .unreferenced(since), .markedForDeletion(since),
        .authorized([NodeID(1), NodeID(2)]), .deleted(at: Timestamp(milliseconds: 7)),
    ].map { lifecycle in
        ChunkRow(
            lifecycle: lifecycle, sealedLength: 2, holders: [NodeID(4)], repair: RepairTests.repair,
            corrected: LogIndex(8))
    }

    @Test func `a deletion without homes or with an excessive grace period is rejected`() {
        let homeless = AuthorizeDeletions(
            grace: .zero, chunks: [.init(key: chunkKey(1), homes: [])])
        let late = AuthorizeDeletions(grace: .seconds(1_001 * 86_400), chunks: [])
        for refused in [homeless, late] {
            #expect(throws: FormatError.self) { try AuthorizeDeletions(decoding: refused.encoded) }
        }
    }
}
