import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// `Tests/EndToEnd/files/test_quarantine.py` gives other programs' zip files to the real clamd.
@Suite struct ZipAuditTests {
    /// Returns what Holdfast's own writer makes of a harmless file and of `text`.
    private static func archive(_ text: String) -> [UInt8] {
        let contents = [Array("harmless".utf8), Array(text.utf8)]
        var layout = ZipLayout()
        for (name, bytes) in zip(["a", "b"], contents) {
            layout.append(
                ArchiveEntry(name, .file, sizeBytes: UInt64(bytes.count)), crc32: CRC32.of(bytes))
        }
        let members = zip(layout.files, contents).flatMap { layout.header(of: $0) + $1 }
        return members + layout.directory
    }

    private static func verdict(on content: [UInt8], _ ben: APIClient) async throws -> String {
        let path = "ben/\(content.sha256)"
        try await ben.expect(201, "PUT content/\(path)", body: content)
        try await ben.eventually {
            try await ben.get("files?path=\(path)").string("scan.verdict") != "pending"
        }
        let scan = try await ben.get("files?path=\(path)").json["scan"]
        return scan?["reason"]?.text ?? scan?["verdict"]?.text ?? ""
    }

    @Test func `a downloaded folder is clean, and an infected member of such a zip is found`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.create(["a", "in/b"], in: "ben/d")
            try await ben.expect(201, "PUT content/ben/d/big", body: .large(1_200_000))
            let own = try await ben.get("archive/ben/d").body
            _ = try await SimulatedClamd(in: ada.testbed)
            try await ada.wait(.seconds(5))
            expectEqual(try await Self.verdict(on: own, ben), "clean")
            expectEqual(try await Self.verdict(on: Self.archive("VIRUS"), ben), "infected")
        }
    }

    @Test func `no field of a ZIP64 file hides a member`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            _ = try await SimulatedClamd(in: ada.testbed)
            try await ada.wait(.seconds(5))
            let whole = Self.archive("fine")
            // Where the second member, its directory header, and the ZIP64 end record begin.
            let (local, central, record) = (68, 68 + 64 + 84, whole.count - 98)
            let edits: [[Int: UInt8]] = [
                [local + 43: 0], [central + 59: 0], [central + 59: 5, local + 43: 5],
                [central + 66: 0xff], [central + 67: 0], [central + 74: 0xff], [central + 47: 2],
                [central + 75: 1, central + 76: 0], [central + 8: 1], [central + 10: 8],
                [central + 10: 14, local + 8: 14], [record: 0], [record + 32: 1],
                [record + 40: 84], [record + 48: 0], [record + 64: 0], [whole.count - 6: 0],
            ]
            var cases = edits.map { edit in
                whole.enumerated().map { edit[$0] ?? $1 }
            }
            cases += [whole + whole, Array(whole.dropLast(22))]
            for (number, content) in cases.enumerated() {
                expectEqual(
                    try await Self.verdict(on: content, ben), "malformed_archive", "\(number)")
            }
        }
    }
}
