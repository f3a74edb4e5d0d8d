import Catalog
import Formats
import Primitives
import SimulatedAPI
import Simulation
import Synchronization
import TestSupport
import Testing

/// Editing together while virus scanning is on.
@Suite struct ScannedEditingTests {
    /// Turns scanning on, and returns a clean file with the path of an edit link to it.
    private static func start(_ ben: APIClient) async throws
        -> (clamd: SimulatedClamd, file: String, link: String)
    {
        let clamd = try await SimulatedClamd(in: ben.testbed)
        let file = try await ben.create("ben/a.txt", "first")
        let link = try await ben.link(file, ["role": "editor"]).string("path")
        try await ben.eventually { try await Self.verdict(of: file, ben) == "clean" }
        return (clamd, file, link)
    }

    private static func verdict(of file: String, _ ben: APIClient) async throws -> String? {
        try await ben.get("files/\(file)").json["scan"]?["verdict"]?.text
    }

    @Test(arguments: [false, true])
    func `a finding ends editing within a second`(isVisitor: Bool) throws {
        try APIClient.run { _, ben in
            let (_, file, link) = try await Self.start(ben)
            let editors = [
                try await RelayEditor(ben.at(1), file),
                try await RelayEditor(ben.anonymous.at(2), link),
            ]
            let url = isVisitor ? "\(link)?text&" : "files/\(file)/text?"
            let first = try await ben.get("files/\(file)/text").string("etag")
            let etag = try await ben.saveText(200, "VIRUS", at: url, over: first, id: 1)
                .string("etag")
            try await ben.eventually { try await Self.verdict(of: file, ben) == "infected" }
            try await ben.wait(.milliseconds(900))
            for editor in editors {
                try await editor.read(for: .milliseconds(1))
                expectEqual(editor.closeCode, 1008)
            }
            for target in ["files/\(file)/text", "\(link)?text"] {
                let refusal = try await ben.expect(403, "GET \(target)")
                expectTrue(refusal.text.contains("quarantine"), refusal.text)
                let problem = try await ben.expect(
                    403, "GET \(target)",
                    headers: ["Accept": "application/json, application/problem+json"])
                expectEqual(
                    problem.json["type"]?.text, "https://holdfast.invalid/problems/quarantined")
            }
            let request = try await OpenRequest(
                ben, "GET files/\(file)/relay", headers: OpenRequest.upgrade)
            expectEqual(try await request.read(for: .seconds(1)).status, 403)
            for text in ["VIRUS", "harmless"] {
                try await ben.saveText(403, text, at: url, over: etag, id: 2)
            }
        }
    }

    @Test func `a pending save inherits no verdict, and stops neither the relay nor saves`() throws
    {
        try APIClient.run { _, ben in
            let (_, file, link) = try await Self.start(ben)
            let (url, owner) = ("files/\(file)/text", try await RelayEditor(ben, file))
            var etag = try await ben.get(url).string("etag")
            etag = try await ben.saveText(200, "one", at: "\(link)?text&", over: etag, id: 1)
                .string("etag")
            try await ben.wait(.seconds(3))
            try await ben.get(url).has(["scanned": true])

            etag = try await ben.saveText(200, "HANG", at: "\(link)?text&", over: etag, id: 2)
                .string("etag")
            try await ben.wait(.seconds(3))
            expectTrue(try await ben.expect(403, "GET \(url)").text.contains("not-scanned"))
            let visitor = try await RelayEditor(ben.anonymous.at(1), link)
            try await visitor.send("typed")
            try await owner.read { $0.texts == ["typed"] }
            try await ben.saveText(200, "three", at: "\(link)?text&", over: etag, id: 3)
        }
    }

    @Test(arguments: [false, true])
    func `a user's save waits for its scan if a visitor has been among the editors`(
        hadVisitor: Bool
    ) throws {
        try APIClient.run { _, ben in
            let (_, file, link) = try await Self.start(ben)
            let (url, owner) = ("files/\(file)/text", try await RelayEditor(ben, file))
            if hadVisitor {
                let visitor = try await RelayEditor(ben.anonymous.at(1), link)
                try await visitor.send("HANG")
                try await owner.read { $0.texts == ["HANG"] }
            }
            var etag = try await ben.get(url).string("etag")
            // The first save keeps a version, and the second replaces the first.
            for id in 1...2 as ClosedRange<UInt8> {
                etag = try await ben.saveText(200, "HANG \(id)", at: "\(url)?", over: etag, id: id)
                    .string("etag")
                try await ben.expect(hadVisitor ? 403 : 200, "GET content/ben/a.txt")
            }
        }
    }

    @Test func `a conflict copy waits for its scan`() throws {
        try APIClient.run { _, ben in
            _ = try await Self.start(ben)
            try await ben.expect(201, "PUT content/ben/copy.txt?untrusted=true", text: "HANG")
            try await ben.expect(403, "GET content/ben/copy.txt")
        }
    }

    @Test func `each save is scanned before the next, for a command a second`() throws {
        try APIClient.run { _, ben in
            let (_, file, link) = try await Self.start(ben)
            var etag = try await ben.get("files/\(file)/text").string("etag")
            try await ben.wait(.seconds(10))
            let before = try ben.metricSum("holdfast_cluster_commands_total")
            for id in 1...15 as ClosedRange<UInt8> {
                etag = try await ben.saveText(200, "\(id)", at: "\(link)?text&", over: etag, id: id)
                    .string("etag")
                try await ben.wait(.seconds(4))
                expectEqual(try await Self.verdict(of: file, ben), "clean")
            }
            let added = try ben.metricSum("holdfast_cluster_commands_total") - before
            expectTrue(added <= 60, "\(added) commands in a minute")
        }
    }
}
