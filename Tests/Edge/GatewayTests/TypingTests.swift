import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// What a stream of saves costs, and what it means for those who download the file meanwhile.
@Suite struct TypingTests {
    /// Saves a text, which is also its state, over the current version.
    private static func save(_ text: String, to file: String, id: UInt8, by user: APIClient)
        async throws
    {
        let etag = try await user.get("files/\(file)").requiredHeader("etag")
        try await user.saveText(200, text, text, at: "files/\(file)/text?", over: etag, id: id)
    }

    @Test(arguments: ["", "first"])
    func `a download URL outlasts the next saves`(text: String) throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a.txt")
            try await Self.save(text, to: file, id: 1, by: ben)
            let url = try await ben.expect(
                200, "POST download-urls", ["files": [["id": .text(file)]]]
            )
            .string("files.0.origin_url")
            try await Self.save("second", to: file, id: 2, by: ben)
            try await Self.save("third", to: file, id: 3, by: ben)
            expectEqual(try await ben.anonymous.at(1).expect(200, "GET \(url)").text, text)
            try await ben.expect(204, "DELETE files/\(file)/versions")
            try await ben.waitForRevocation()
            try await ben.anonymous.at(1).expect(404, "GET \(url)")
        }
    }

    @Test(.ci, arguments: ["zip", "tar"])
    func `an archive has the save that it has listed`(format: String) throws {
        try APIClient.run { _, ben in
            try await ben.expect(201, "PUT content/ben/a.bin", body: .large(3_000_000))
            // More than an archive reads ahead.
            try await ben.create((0..<40).map { "b\($0)" }, in: "ben")
            let file = try await ben.create("ben/notes.txt")
            try await Self.save("the listed text", to: file, id: 1, by: ben)
            let download = try await OpenRequest(
                ben, "GET archive/ben?format=\(format)", headers: ["Connection: close"])
            try await ben.wait(.seconds(2))
            try await Self.save("the next text", to: file, id: 2, by: ben)
            let received = try await download.read(for: .seconds(60))
            expectTrue(received.bytes.suffix(100_000).containsBytes(Array("listed text".utf8)[...]))
        }
    }

    @Test func `an infected save takes no clean text with it`() throws {
        try APIClient.run { _, ben in
            _ = try await SimulatedClamd(in: ben.testbed)
            let file = try await ben.create("ben/a.txt", "first")
            let link = try await ben.link(file, ["role": "editor"]).string("path")
            try await Self.save("Ben's text", to: file, id: 1, by: ben)
            let etag = try await ben.get("files/\(file)/text").string("etag")
            try await ben.saveText(200, "VIRUS", at: "\(link)?text&", over: etag, id: 2)
            try await ben.eventually {
                try await ben.get("files/\(file)").json["scan"]?["verdict"]?.text == "infected"
            }
            let version = try await ben.get("files/\(file)/versions").string(
                "versions.0.version_id")
            let restored = try await ben.get("content/ben/a.txt?version_id=\(version)")
            expectEqual(restored.text, "Ben's text")
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a save stores what has changed, or all if the last one is damaged`(isDamaged: Bool) throws
    {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a.txt")
            let start = Base64.encode(bytes(300_000))
            try await Self.save(start, to: file, id: 1, by: ben)
            try await ben.wait(.seconds(2))
            let whole = try ben.metricSum("holdfast_store_stored_bytes_total")
            for machine in ben.testbed.cluster.machines where isDamaged {
                for path in machine.disk.filePaths where path.hasSuffix(".segment") {
                    var offset: UInt64 = 20_000
                    while machine.disk.flipBits(0x10, in: path, at: offset) { offset += 5_000 }
                }
            }
            let text = "typed " + start
            try await Self.save(text, to: file, id: 2, by: ben.at(1))
            try await ben.wait(.seconds(2))
            let added = try ben.metricSum("holdfast_store_stored_bytes_total") - whole
            expectTrue(isDamaged ? added > whole / 2 : added < whole / 15, "\(added) of \(whole)")
            let opened = try await ben.at(2).get("files/\(file)/text")
            let expected = Base64.encode(Array(text.utf8))
            expectTrue(opened.string("content") == expected && opened.string("state") == expected)
        }
    }
}
