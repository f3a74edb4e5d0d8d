import ClusterClient
import Consensus
import MetaNode
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct SnapshotFormatTests {
    private static let manifest = SnapshotManifest(
        anchor: LogAnchor(
            position: LogPosition(term: Term(2), index: LogIndex(9)), chain: 0x0102_0304),
        files: [
            .init(name: "000012.sst", sizeBytes: 70_000, checksum: 0xaabb_ccdd),
            .init(name: "CURRENT", sizeBytes: 16, checksum: 1),
        ])
    private static let piece = SnapshotPieceRequest(
        group: GroupID(3), snapshot: SnapshotID(7), file: 1, offset: 1 << 20, count: 4096)

    @Test func `the kinds of the snapshot calls are stable`() {
        expectEqual(MetaCallKind.snapshotManifest, 0x0130)
        expectEqual(MetaCallKind.snapshotPiece, 0x0131)
        expectEqual(MetaCallKind.snapshotWanted, 0x0132)
    }

    @Test func `the messages round-trip`() throws {
        try expectEqual(SnapshotManifest(decoding: Self.manifest.encoded), Self.manifest)
        try expectEqual(SnapshotPieceRequest(decoding: Self.piece.encoded), Self.piece)
        expectEqual(Self.manifest.sizeBytes, 70_016)
        for offer in [nil, SnapshotOffer(snapshot: SnapshotID(7), anchor: Self.manifest.anchor)] {
            let answer = SnapshotWantedResponse(offer: offer)
            try expectEqual(SnapshotWantedResponse(decoding: answer.encoded), answer)
        }
    }

    @Test(arguments: [
        ["../raft"], ["a/b"], ["/etc"], [""], ["."], [".."], ["a\0b"], ["b", "a"], ["a", "a"],
    ])
    func `a manifest names distinct files of one directory, or is refused`(names: [String]) {
        let manifest = SnapshotManifest(
            anchor: .zero, files: names.map { .init(name: $0, sizeBytes: 1, checksum: 1) })
        #expect(throws: FormatError.self) { try SnapshotManifest(decoding: manifest.encoded) }
    }

    @Test(arguments: [0, UInt32(SnapshotFormat.maxPieceBytes) + 1, .max])
    func `a piece request must be within bounds`(count: UInt32) {
        let request = SnapshotPieceRequest(
            group: GroupID(3), snapshot: SnapshotID(7), file: 0, offset: 0, count: count)
        #expect(throws: FormatError.self) {
            try SnapshotPieceRequest(decoding: request.encoded)
        }
    }

    @Test func `arbitrary input never traps`() {
        var generator = SeededGenerator(seed: 5)
        let originals = [Self.manifest.encoded, Self.piece.encoded]
        for round in 0..<4_000 {
            var bytes = originals[round % 2]
            for _ in 0...Int(generator.next() % 3) {
                bytes[Int(generator.next() % UInt64(bytes.count))] = UInt8(
                    truncatingIfNeeded: generator.next())
            }
            bytes = Array(bytes.prefix(Int(generator.next() % UInt64(bytes.count + 8))))
            if let manifest = try? SnapshotManifest(decoding: bytes) {
                expectEqual(manifest.encoded, bytes)
            }
            if let piece = try? SnapshotPieceRequest(decoding: bytes) {
                expectEqual(piece.encoded, bytes)
            }
        }
    }
}
