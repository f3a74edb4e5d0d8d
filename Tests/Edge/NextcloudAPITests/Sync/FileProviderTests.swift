import Catalog
import ClusterClient
import HTTPSyntax
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Replays the requests of the desktop client's virtual files on macOS.
@Suite struct FileProviderTests {
    enum Place: CaseIterable {
        case own, share, team
    }

    private static let agent = "Mozilla/5.0 (Macintosh) mirall/3.16.7 (Nextcloud, macos-24.5.0)"

    /// Signs a new Mac in.
    private static func mac(of user: DAVClient) async throws -> DAVClient {
        let session = try await user.api.signIn()
        return user.with(password: session.token).with(agent: Self.agent)
    }

    /// Runs a test with a Mac and another client. Their root is a folder with the file `a.txt`.
    private static func run(
        in place: Place = .own,
        _ test: @escaping @Sendable (_ mac: DAVClient, _ other: DAVClient) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, carl in
            let folder: String
            switch place {
            case .own:
                try await dora.create("top/")
                folder = "top/"
            case .share:
                try await carl.create("top/")
                try await carl.share("top", with: dora)
                folder = "top (carl)/"
            case .team:
                try await DAVClient.createTeam(of: dora)
                folder = "crew (team)/"
            }
            let other = DAVClient(dora.api, root: dora.root + folder)
            let mac = try await Self.mac(of: other)
            for client in [other, mac, mac.at(1), mac.at(2)] {
                try await dora.api.eventually {
                    try await client.status("HEAD \(other.root)") == 200
                }
            }
            try await other.create("a.txt")
            try await test(mac, other)
        }
    }

    /// Returns the sorted contents of the conflict copies of `a.txt`.
    private static func copies(_ client: DAVClient) async throws -> [String] {
        var texts: [String] = []
        for item in try await client.list("")
        where item.path.hasPrefix("a (conflict, dora on Mac, ") {
            texts.append(try await client.expect(200, "GET \(item.path)").text)
        }
        return texts.sorted()
    }

    /// Downloads a file, and takes a moment to edit it.
    private static func edit(_ path: String = "a.txt", on mac: DAVClient) async throws {
        try await mac.expect(200, "GET \(path)")
        try await mac.api.wait(.milliseconds(100))
    }

    private static func saveInChunks(
        _ status: Int, _ text: String, to path: String = "a.txt", on mac: DAVClient
    ) async throws {
        let client = mac.with(headers: ["OC-Total-Length": "\(text.utf8.count)"])
        let folder = "\(upload)-\(text)"
        try await client.expect(201, "MKCOL \(folder)", to: path)
        try await client.expect(201, "PUT \(folder)/1", text, to: path)
        try await client.expect(
            status, "MOVE \(folder)/.file", to: path, headers: ["Overwrite": "T"])
    }

    @Test(.ci, arguments: Place.allCases)
    func `a save replaces only the version that the Mac has transferred`(place: Place) throws {
        try Self.run(in: place) { mac, other in
            try await Self.edit(on: mac)
            try await mac.at(1).expect(204, "PUT a.txt", "1")
            try await Self.saveInChunks(204, "2", on: mac.at(2))
            try await mac.expect(204, "PUT a.txt", "3")
            try await other.expectFile("a.txt", "3")

            let theirs = try await other.expect(204, "PUT a.txt", "theirs").requiredHeader("etag")
            let ours = try await mac.expect(201, "PUT a.txt", "4").requiredHeader("oc-etag")
            expectTrue(ours != theirs)
            try await Self.saveInChunks(201, "5", on: mac.at(1))
            let large = String(repeating: "6", count: 20_000)
            try await mac.expect(201, "PUT a.txt", large)
            try await other.expectFile("a.txt", "theirs")

            try await Self.edit(on: mac)
            try await mac.expect(204, "PUT a.txt", "merged")
            expectEqual(try await Self.copies(other), ["4", "5", large])
        }
    }

    @Test func `no conflict copy shows a share what was replaced before it`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("top/", "top/a.txt")
            let mac = try await Self.mac(of: dora)
            let etag = try await mac.expect(200, "GET top/a.txt").requiredHeader("etag")
            try await mac.api.wait(.milliseconds(100))
            let seen = try await dora.expect(204, "PUT top/a.txt", "clean").requiredHeader("etag")
            try await dora.share("top", with: carl)
            try await dora.expect(204, "PUT top/a.txt", "later")

            try await mac.expect(201, "PUT top/a.txt", "old and edited")
            expectEqual(try await Self.copies(dora), ["old and edited"])
            expectEqual(try await dora.list("top").filter { $0.path.contains("conflict") }.count, 0)
            for (status, base) in [(409, etag), (201, seen)] {
                try await dora.desktop.expect(
                    status, "PUT top/copy.txt", "edited", headers: ["OC-ConflictBaseEtag": base])
            }
        }
    }

    @Test func `listings, partial reads, moves and locks don't count as downloads`() throws {
        try Self.run { mac, other in
            try await Self.edit(on: mac)
            let etag = try await other.expect(204, "PUT a.txt", "theirs").requiredHeader("etag")
            for path in ["", "a.txt"] { _ = try await mac.list(path) }
            try await mac.expect(200, "HEAD a.txt")
            try await mac.expect(206, "GET a.txt", headers: ["Range": "bytes=0-1"])
            try await mac.expect(304, "GET a.txt", headers: ["If-None-Match": etag])
            try await mac.expect(201, "MOVE a.txt", to: "b.txt")
            try await mac.expect(201, "MOVE b.txt", to: "a.txt")
            try await mac.expect(200, "LOCK a.txt", headers: ["X-User-Lock": "1"])
            let token = try await mac.item("a.txt", "nc:lock nc:lock-token").string("nc:lock-token")
            let locked = ["If": "(<opaquelocktoken:\(token)>)"]
            try await mac.expect(201, "PUT a.txt", "ours", headers: locked)
            try await other.expectFile("a.txt", "theirs")
            expectEqual(try await Self.copies(other), ["ours"])
            try await Self.edit(on: mac)
            try await mac.expect(204, "PUT a.txt", "merged", headers: locked)
        }
    }

    @Test func `a save doesn't replace another file that has moved to its path`() throws {
        try Self.run { mac, other in
            try await mac.create("b", "c", "f/", "f/x", "g/", "g/x")
            try await Self.edit(on: mac)
            for (old, new) in [("a.txt", "z"), ("b", "a.txt"), ("c", "d"), ("f", "e"), ("g", "f")] {
                try await other.expect(201, "MOVE \(old)", to: new)
            }
            try await mac.expect(412, "MOVE a.txt", to: "y")
            for path in ["a.txt", "d", "f/x"] {
                try await mac.expect(201, "PUT \(path)", "1")
                try await other.expectFile(path, "old")
            }
            _ = try await mac.list("")
            try await mac.expect(206, "GET a.txt", headers: ["Range": "bytes=0-1"])
            try await Self.saveInChunks(201, "2", on: mac)
            expectEqual(try await Self.copies(other), ["1", "2"])

            try await Self.edit(on: mac)
            for path in ["a.txt", "z", "e/x"] { try await mac.expect(204, "PUT \(path)", "3") }
        }
    }

    @Test(.ci) func `a save hours after the download replaces the file`() throws {
        try Self.run { mac, other in
            // A password's session has expired by then.
            let second = other.with(agent: Self.agent)
            try await second.create("b")
            try await Self.edit(on: mac)
            for machine in mac.api.testbed.cluster.machines {
                machine.jumpWallClock(by: .seconds(5 * 3_600))
            }
            try await mac.api.wait(.seconds(30))
            try await mac.at(1).expect(204, "PUT a.txt", "later")
            try await second.at(2).expect(204, "PUT b", "later")
        }
    }

    @Test func `two Macs that save at once keep both contents`() throws {
        try Self.run { mac, other in
            let second = try await Self.mac(of: other).at(1)
            let saves = [(client: mac, text: "1"), (client: second, text: "2")]
            for save in saves { try await Self.edit(on: save.client) }
            let results = await saves.concurrentResults { save in
                try await save.client.status("PUT a.txt", save.text)
            }
            let statuses = try results.map { try $0.get() }
            expectEqual(statuses.sorted(), [201, 204])
            try await other.expectFile("a.txt", statuses[0] == 204 ? "1" : "2")
            expectEqual(try await Self.copies(other), [statuses[0] == 204 ? "2" : "1"])
        }
    }

    @Test func `sync engines, stale ETags and locked files are still refused`() throws {
        try Self.run { mac, other in
            let engine = other.with(password: mac.password)
                .with(headers: ["User-Agent": Self.agent, "X-Request-ID": "1"])
            for client in [engine, other.desktop] {
                try await Self.edit(on: client)
                try await client.expect(412, "PUT a.txt", "new")
            }
            try await Self.saveInChunks(412, "new", on: engine)
            // The engine's download is in another folder of the Mac. A proxy adds the ID.
            try await mac.expect(
                201, "PUT a.txt", "ours", headers: ["OCS-APIRequest": "true", "X-Request-ID": "2"])
            try await Self.edit(on: mac)
            try await mac.expect(412, "PUT a.txt", "new", headers: ["If-Match": "\"stale\""])
            try await other.lock("a.txt")
            try await mac.expect(423, "PUT a.txt", "new")
            try await other.expectFile("a.txt", "old")
        }
    }

    @Test func `the copy of a file that is shared by itself goes to the user's drive`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("a.txt")
            try await carl.share("a.txt", with: dora)
            let mac = try await Self.mac(of: dora)
            try await dora.api.eventually { try await mac.status("HEAD a (carl).txt") == 200 }
            try await Self.edit("a (carl).txt", on: mac)
            try await mac.expect(204, "PUT a (carl).txt", "1")
            try await carl.expect(204, "PUT a.txt", "theirs")
            try await mac.expect(201, "PUT a (carl).txt", "2")
            try await Self.saveInChunks(201, "3", to: "a (carl).txt", on: mac)
            try await carl.expectFile("a.txt", "theirs")
            expectEqual(try await Self.copies(dora), ["2", "3"])
        }
    }

    @Test func `a new leader keeps both contents, and refuses a deletion once`() throws {
        try Self.run { mac, other in
            _ = try await mac.list("")
            try await Self.edit(on: mac)
            let cluster = mac.api.testbed.cluster
            let slot = try #require(BucketName("dora")).slot
            let group = try #require(
                cluster.node(on: cluster.running[0])?.cluster.group(owning: slot))
            let leader = await cluster.leader(of: group)
            leader?.crash()
            try await mac.api.eventually {
                let next = await cluster.leader(of: group)
                return next != nil && next !== leader
            }
            let moved = mac.at(cluster.machines.firstIndex { $0 !== leader } ?? 0)
            try await moved.expect(201, "PUT a.txt", "ours")
            try await Self.saveInChunks(201, "parts", on: moved)
            let before = try await moved.property("d:getetag", of: "")
            try await moved.expect(412, "DELETE a.txt")
            let after = try await moved.property("d:getetag", of: "")
            expectTrue(after != before)
            expectEqual(try await Self.copies(moved), ["ours", "parts"])
            try await moved.expectFile("a.txt", "old")
            try await Self.edit(on: moved)
            try await moved.expect(204, "PUT a.txt", "merged")
            try await moved.expect(204, "DELETE a.txt")
        }
    }

    @Test(.ci, arguments: Place.allCases)
    func `a Mac moves and deletes what it has listed, without a sync run`(place: Place) throws {
        try Self.run(in: place) { mac, other in
            try await other.create("b", "f/", "f/g/", "f/g/listed", "f/closed/", "f/closed/c")
            for folder in ["", "f", "f/g"] { _ = try await mac.list(folder) }
            try await Self.edit(on: mac)
            try await mac.expect(201, "MOVE a.txt", to: "f/a.txt", headers: ["Overwrite": "F"])
            try await mac.expect(204, "PUT f/a.txt", "moved")
            try await other.expect(204, "PUT b", "theirs")
            try await mac.expect(412, "DELETE b")

            try await other.create("f/g/new")
            _ = try await mac.list("")
            try await mac.at(1).expect(204, "DELETE b")
            try await mac.expect(404, "DELETE b")
            try await mac.expect(201, "MOVE f", to: "e", headers: ["Overwrite": "F"])
            try await mac.at(2).expect(204, "DELETE e")
            expectEqual(try await mac.list("e").map(\.path), ["e/", "e/g/"])
            expectEqual(try await mac.list("e/g").map(\.path), ["e/g/", "e/g/new"])

            let id = try await mac.property("oc:fileid", of: "e")
            try await mac.expect(204, "DELETE e")
            try await mac.expect(404, "PROPFIND e/g", headers: ["Depth": "1"])
            let bin = "/remote.php/dav/trashbin/dora"
            let entry = try await mac.list("\(bin)/trash", "oc:fileid").only {
                $0["oc:fileid"] == id
            }
            try await mac.expect(207, "PROPFIND \(entry.path)", headers: ["Depth": "infinity"])
            try await mac.expect(201, "MOVE \(entry.path)", to: "\(bin)/restore/e")
            try await other.expectFile("e/g/new", "old")
        }
    }
}
