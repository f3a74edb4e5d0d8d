import Formats
import SimulatedAPI
import TestSupport
import Testing

/// `Tests/EndToEnd/files/test_archives.py` checks the formats against real archivers.
@Suite(.short) struct ArchiveTests {
    @Test func `the files of a batch are listed once each among the recent files`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/first")
            try await ben.create(["a", "in/b", "in/c"], in: "ben/notes")
            try await ben.create("ben/notes/last")
            try await ben.put("ben/notes/in/c", "new")
            let recent = try await ben.at(2).get("search?type=file&order=updated").rows(
                "files", "path")
            expectEqual(recent.prefix(2), ["ben/notes/in/c", "ben/notes/last"])
            expectEqual(Set(recent.dropFirst(2).prefix(2)), ["ben/notes/a", "ben/notes/in/b"])
            expectEqual(recent.dropFirst(4), ["ben/first"])
        }
    }

    @Test(.ci, arguments: ["tar", "zip", "fetch"])
    func `stalled downloads of many files are evicted only when a request waits`(
        format: String
    ) throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/a")
            try await ben.expect(201, "PUT content/ben/a", body: .large(1_000_000))
            // Let the new file be indexed first, which waits for memory in the same pool.
            try await ben.wait(.seconds(5))
            let ids = ["ada": try await ada.id("ada/a"), "ben": try await ben.id("ben/a")]
            func open(_ user: APIClient, _ name: String) async throws -> OpenRequest {
                guard format == "fetch", let id = ids[name] else {
                    return try await OpenRequest(user, "GET archive/\(name)?format=\(format)")
                }
                let body = (["files": [["id": .text(id)]]] as JSONValue).bytes
                let headers = ["Content-Type: application/json", "Content-Length: \(body.count)"]
                return try await OpenRequest(
                    user, "POST fetch", headers: headers + ["Connection: close"], body: body)
            }
            var stalled: [OpenRequest] = []
            // As many as fit a user's share. A zip's listing and a fetch's document count too.
            for _ in 0..<(format == "tar" ? 24 : 23) { stalled.append(try await open(ben, "ben")) }
            try await ben.wait(.seconds(5))
            expectEqual(try await open(ada, "ada").read().status, 200)
            expectTrue(try await stalled.removeFirst().read().bytes.count > 1_000_000)
            stalled.append(try await open(ben, "ben"))
            try await ben.wait(.milliseconds(200))
            expectEqual(try await open(ben, "ben").read().status, 200)
            var evicted = 0
            for request in stalled where evicted == 0 {
                if try await request.read().bytes.count < 1_000_000 { evicted += 1 }
            }
            expectEqual(evicted, 1)
        }
    }

    @Test func `a zip download resumes at another edge, unless the folder has changed`() throws {
        try APIClient.run { _, ben in
            try await ben.create((0..<40).map { "in/\($0)" }, in: "ben/d")
            try await ben.expect(201, "PUT content/ben/d/big", body: .large(600_000))
            let folder = try await ben.id("ben/d")
            let whole = try await ben.get("archive/\(folder)?format=zip")
            try await ben.at(1).expect(200, "HEAD archive/ben/d")
            func range(_ range: String) -> [String: String] {
                ["Range": "bytes=\(range)", "If-Range": whole.requiredHeader("etag")]
            }
            for cut in [1, 100_000, whole.body.count / 2, whole.body.count - 10] {
                let start = try await ben.at(1).expect(
                    206, "GET archive/\(folder)", headers: range("0-\(cut - 1)"))
                let rest = try await ben.at(2).expect(
                    206, "GET archive/ben/d", headers: range("\(cut)-"))
                expectTrue(start.body + rest.body == whole.body, "\(cut)")
            }
            try await ben.put("ben/d/in/0", "new")
            let changed = try await ben.at(1).expect(200, "GET archive/ben/d", headers: range("9-"))
            expectTrue(changed.body != whole.body)
        }
    }

    @Test func `a zip archive can be limited to some files of its folder`() throws {
        try APIClient.run { _, ben in
            var numbers: [Substring] = []
            let paths = ["d/in/chosen", "elsewhere", "d/skipped"]
            for path in paths {
                let file = try await ben.expect(
                    201, "PUT content/ben/\(path)?parents=true", body: [1])
                numbers.append(file.string("id").dropFirst("ben:".count))
            }
            let zip = try await ben.get("archive/ben/d?only=\(numbers[0]),\(numbers[1])").body
            expectTrue(paths.filter { zip.firstRange(of: Array($0.utf8)) != nil } == [paths[0]])
            try await ben.expect(400, "GET archive/ben/d?format=tar&only=\(numbers[0])")
        }
    }
}
