import APITesting
import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Telemetry
import TestSupport
import Testing
import Workloads

/// Passes of the change feed that another user prolongs.
struct LongPassTests {
    @Test(.ci) func `a file is sent during a long pass, and its second edit afterwards`() throws {
        try SyncStory.run { story in
            for index in 0..<8 { try await story.put("outside/\(index)/file", "theirs") }
            try await story.put("shared/first", "first")
            story.options.remotePath = "ada/shared"
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            story.simulator.network.setDelay(.seconds(1), at: story.laptop)
            for index in 0..<8 { try await story.move("outside/\(index)", to: "shared/\(index)") }
            try await story.pause(.seconds(4))
            try story.write("mine", "one")
            try await story.wait { await story.remoteText("shared/mine") == "one" }
            #expect(try story.tree.status(Array("7".utf8)) == nil)
            try story.write("mine", "two")
            try await story.wait { await story.remoteText("shared/mine") == "two" }
            try await story.wait { agent.status.state == .upToDate }
            #expect(try ["mine", "7/file"].map(story.read) == ["two", "theirs"])
            #expect(try story.trashed == [])
        }
    }

    @Test func `a change that a requested pass has deferred arrives before up to date`() throws {
        try SyncStory.run { story in
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try await story.pause(.seconds(5))
            story.simulator.network.setDelay(.seconds(1), at: story.laptop)
            try await story.put("first", "one")
            agent.dismissNotices()
            try await story.wait { agent.status.state == .syncing }
            try await story.put("second", "two")
            try await story.wait { agent.status.state == .upToDate }
            #expect(try ["first", "second"].map(story.read) == ["one", "two"])
        }
    }

    @Test(.full) func `a new agent syncs both ways while an editor keeps moving folders in`() throws
    {
        try SyncStory.run { story in
            try await story.put("shared/plan", "old")
            let ben = try await story.addEditor(of: "")
            for index in 1...200 { try await story.put("outside/\(index)/f", "") }
            var count = 0
            story.options.remotePath = "ada/shared"
            story.simulator.network.setDelay(.milliseconds(100), at: story.laptop)
            let agent = story.startAgent()
            try story.tree.createFolder(Array("new".utf8))
            for text in ["one", "two"] {
                try story.write("new/mine", text)
                try await story.put("shared/plan", text)
                try await story.wait {
                    count += 1
                    let moved = try await story.file("outside/\(count)")
                    let target = #"{"path": "ada/shared/\#(count)"}"#
                    try await story.send("PATCH", moved, target, as: ben)
                    return await story.remoteText("shared/new/mine") == text
                        && (try? story.read("plan")) == text
                }
            }
            try await story.wait {
                (try? story.read("\(count)/f")) != nil && agent.status.state == .upToDate
            }
            for index in 1...count { #expect(try story.read("\(index)/f") == "") }
            #expect(try story.trashed == ["plan: one"])
        }
    }

    @Test(.ci) func `a snapshot is one user's, outlasts another's flood, and ends with access`()
        throws
    {
        try SyncStory.run { story in
            try await story.put("shared/first", "")
            let ben = try await story.addEditor(of: "shared")
            let folder = try await story.file("shared")
            let tree = folder.replacing("files/", with: "tree/") + "?snapshot="
            func open() async throws -> String {
                let page = try await story.send("GET", tree + "0", as: ben)
                return tree + (try #require(page.document?["snapshot"]?.text))
            }
            let old = try await open()
            try await story.put("shared/later", "")
            for _ in 0..<260 { #expect(try await story.send("GET", old).text.contains("later")) }
            #expect(try await !story.send("GET", old, as: ben).text.contains("later"))
            try await story.pause(.seconds(75))
            #expect(try await story.send("GET", old, as: ben).text.contains("later"))

            let last = try await open()
            try await story.send("DELETE", folder + "/grants/ben")
            let refused = await ben.send("GET", "/v1/" + last, through: ben.cluster.machines[0])
            #expect(refused?.text.contains("no-such-file") == true)
        }
    }

    @Test(.long) func `a user's four oldest snapshots last while they are read`() throws {
        try SyncStory.run { story in
            var snapshots: [UInt64] = []
            for _ in 0..<5 { snapshots.append(try await story.listDrive(from: 0)) }
            var read = snapshots
            for seconds in [50, 50, 90, 180, 250] {
                #expect(read == snapshots)
                try await story.pause(.seconds(seconds))
                for index in 0..<5 { read[index] = try await story.listDrive(from: read[index]) }
            }
            #expect(zip(read, snapshots).map(==) == [true, true, true, true, false])
        }
    }

    @Test(.long) func `an old snapshot ends when half of the disk's free space is gone`() throws {
        try SyncStory.run { story in
            let disk = story.ada.cluster.machines[0].disk
            let (free, old) = (disk.freeBytes, try await story.holdSnapshot(forSeconds: 600))
            let young = try await story.listDrive(from: 0)
            for isKept in [true, false] {
                disk.capacityBytes -= free / 3
                try await story.pause(.seconds(10))
                expectEqual(try await story.listDrive(from: old) == old, isKept)
                #expect(try await story.listDrive(from: young) == young)
            }
        }
    }

    @Test(.long) func `an old snapshot names nothing that has left the share`() throws {
        try SyncStory.run { story in
            for path in ["trashed", "moved"] { try await story.put("shared/\(path)", "") }
            let ben = try await story.addEditor(of: "shared")
            try await story.put("shared/sub/first", "")
            let id = try await story.file("shared").replacing("files/", with: "")
            let start = try await story.send("GET", "changes?folder=\(id)", as: ben)
            let cursor = try #require(start.document?["cursor"]?.text)
            try await story.put("shared/sub/secret", "")
            var listings: [String] = []
            for path in ["tree/\(id)?snapshot=", "changes?folder=\(id)&since=\(cursor)&snapshot="] {
                let page = try await story.send("GET", path + "0", as: ben)
                listings.append(path + (try #require(page.document?["snapshot"]?.text)))
            }
            try await story.send("DELETE", story.file("shared/trashed"))
            try await story.move("shared/moved", to: "shared/sub/later")
            for seconds in [50, 50, 90, 180, 250] {
                try await story.pause(.seconds(seconds))
                for listing in listings {
                    let text = try await story.send("GET", listing, as: ben).text
                    #expect(text.contains("secret") && !text.contains("later"))
                }
            }
            try await story.move("shared/sub", to: "private")
            for listing in listings {
                #expect(try await !story.send("GET", listing, as: ben).text.contains("secret"))
            }
        }
    }

    @Test(.long) func `placeholders and their cursors reveal no names`() throws {
        try SyncStory.run { story in
            try await story.put("shared/stays", "")
            let ben = try await story.addEditor(of: "shared")
            func get(_ path: String) async throws -> JSONValue {
                try #require(await story.send("GET", path, as: ben).document)
            }
            let id = try await story.id("shared")
            let since = try #require(await get("changes?folder=\(id)")["cursor"]?.text)
            try await story.put("shared/secret/secret/secret", "text")
            let inner = try await story.id("shared/secret/secret")
            let first = try await get("tree/\(id)?snapshot=0&limit=1")
            let snapshot = try #require(first["snapshot"]?.text)
            let query = "placeholders=true&snapshot=\(snapshot)"
            try await story.move("shared/secret", to: "private")
            for seconds in [50, 50, 90, 180, 250] {
                _ = try await get("tree/\(id)?\(query)")
                try await story.pause(.seconds(seconds))
            }
            var paths = ["changes?folder=\(id)&since=\(since)", "tree/\(inner)?limit=9"]
            paths.append("tree/\(id)?limit=1")
            var all = ""
            while let path = paths.popLast() {
                let page = try await story.send("GET", "\(path)&\(query)", as: ben)
                try #require(page.document?["snapshot"]?.text == snapshot)
                all += page.text
                guard let next = page.document?["next_cursor"]?.text else { continue }
                all += String(repairing: try #require(Base64.decodeForURL(next)))
                paths.append("tree/\(id)?limit=1&cursor=\(next)")
            }
            let file = try await story.send("GET", story.file("private/secret/secret"))
            let hash = try #require(file.document?["content_hash"]?.text)
            #expect(all.contains("stays") && !all.contains("secret") && !all.contains(hash))

            let named = try #require(first["next_cursor"]?.text)
            let probe = try await get("tree/\(id)?cursor=\(named)&\(query)")
            #expect(probe["snapshot"]?.text != snapshot)
        }
    }

    @Test func `a cursor without names skips nothing after its item is renamed`() throws {
        try SyncStory.run { story in
            for name in ["first", "second"] { try await story.put(name, "") }
            let tree = "tree/ada:1?placeholders=true&limit=1"
            let next = try #require(await story.send("GET", tree).document?["next_cursor"]?.text)
            try await story.move("first", to: "third")
            #expect(try await story.send("GET", "\(tree)&cursor=\(next)").text.contains("second"))
        }
    }

    @Test(.long) func `a listing that began before its snapshot gets placeholders`() throws {
        try SyncStory.run { story in
            try await story.put("shared/stays", "")
            for index in 10..<30 { try await story.put("new/sub/\(index)", "") }
            story.user = try await story.addEditor(of: "shared")
            try await story.put("shared/stays", "after the grant")
            var folder = try await story.openDrive(at: story.id("shared"))
            let start = try await folder.items(below: folder.number) { _ in }
            try await story.move("new", to: "shared/new")
            (folder.pageItems, folder.snapshot) = (1, PassSnapshot())
            var pages = 0
            let pass = try await folder.changes(since: start.cursor) { _ in
                false
            } afterPage: {
                pages += 1
                if pages == 9 { try? await story.move("shared/new/sub/29", to: "private") }
                try? await story.pause(.seconds(50))
            }
            let state: FolderState? = if case .changes(_, let state) = pass { state } else { nil }
            #expect(await story.remoteText("private") == "")
            #expect(state?.totals.files == 21, "the snapshot has ended")
        }
    }

    @Test(.long) func `a slow pass ends although items keep leaving the share`() throws {
        try SyncStory.run { story in
            for path in ["plan", "gone/edited", "gone/rescued", "back/file"] {
                try await story.put("shared/\(path)", path)
            }
            story.user = try await story.addEditor(of: "shared")
            story.options.remotePath = try await story.id("shared")
            story.options.pageItems = 1
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            story.simulator.network.setDelay(.seconds(2), at: story.laptop)
            func fill(_ folder: String, minutes: Int) async throws {
                for index in 0..<minutes * 15 {
                    try await story.put("shared/\(folder)/\(index)", "")
                }
            }
            try await fill("0", minutes: 11)
            for path in ["plan", "gone/new", "back/file", "back/new"] {
                try await story.put("shared/\(path)", "new")
            }
            try await fill("last", minutes: 4)
            try await story.pause(.seconds(60))
            try await story.move("shared/gone/rescued", to: "shared/rescued")
            for name in ["gone", "back"] { try await story.move("shared/\(name)", to: name) }
            try story.write("gone/edited", "a local edit")

            var minute = 1
            while try story.read("plan") != "new" {
                try #require(minute < 30, "the pass has stalled")
                if minute % 8 == 0 {
                    try await story.move("shared/\(minute - 8)", to: "out/\(minute)")
                    try await fill("\(minute)", minutes: 11)
                }
                if minute == 14 { try await story.move("back", to: "shared/back") }
                try await story.pause(.seconds(60))
                minute += 1
            }
            story.simulator.network.setDelay(.zero, at: story.laptop)
            try await story.pause(.seconds(120))
            try await story.wait { agent.status.state == .upToDate }
            let texts = try ["rescued", "back/file", "back/new"].map(story.read)
            #expect(texts == ["gone/rescued", "new", "new"])
            #expect(await story.remoteText("shared/gone/edited") == "a local edit")
            #expect(try story.trashed == ["plan: plan", "back/file: back/file"])
        }
    }

    @Test func `a snapshot waits for the reader of a large page`() throws {
        try SyncStory.run { story in
            _ = try await story.createFolders(100, in: story.openDrive())
            let snapshot = try await story.listDrive(from: 0)
            try await story.pause(.seconds(75))
            #expect(try await story.listDrive(from: snapshot) == snapshot)
        }
    }

    @Test func `a fast device's passes don't evict the snapshot of the user's slow one`() throws {
        try SyncStory.run { story in
            let slow = try await story.listDrive(from: 0)
            var fast = try await story.listDrive(from: 0)
            for _ in 0..<260 {
                fast = try await story.listDrive(from: ~fast)
                let missing = "/v1/tree/ada:zz?snapshot=0"
                _ = await story.ada.send("GET", missing, through: story.ada.cluster.machines[0])
            }
            #expect(try await story.listDrive(from: slow) == slow)
        }
    }

    @Test(.long) func `a pass costs no more after twice as many changes`() throws {
        try SyncStory.run { story in
            let drive = try await story.openDrive()
            try await story.put("old", "old")
            await story.sync()
            try await story.send("DELETE", story.file("old"))
            var costs: [Int] = []
            for thousands in [3, 6] {
                for _ in 0..<thousands {
                    let folders = try await story.createFolders(1_000, in: drive)
                    _ = try await drive.apply(
                        folders.map { .deleteFolder($0.number, at: $0.place, change: $0.change) })
                }
                try await story.put("plan", "\(thousands)")
                let before = story.simulator.network.receivedBytes(of: story.laptop)
                #expect(await story.sync() == [])
                costs.append(story.simulator.network.receivedBytes(of: story.laptop) - before)
            }
            #expect(costs[1] < costs[0] * 5 / 4)
            #expect(try story.read("plan") == "6")
            #expect(try story.trashed == ["old: old", "plan: 3"])
        }
    }
}

extension SyncStory {
    fileprivate func id(_ path: String) async throws -> String {
        try await self.file(path).replacing("files/", with: "")
    }

    /// Returns the snapshot from which the server has answered.
    fileprivate func listDrive(from snapshot: UInt64) async throws -> UInt64 {
        let page = try await self.send("GET", "tree/ada:1?snapshot=\(snapshot)")
        return try #require(UInt64(page.document?["snapshot"]?.text ?? ""))
    }

    /// Takes a snapshot, and keeps reading from it.
    fileprivate func holdSnapshot(forSeconds seconds: Int) async throws -> UInt64 {
        let snapshot = try await self.listDrive(from: 0)
        for _ in 0..<seconds / 50 {
            try await self.pause(.seconds(50))
            try #require(await self.listDrive(from: snapshot) == snapshot)
        }
        return snapshot
    }

    fileprivate func openDrive(at path: String = "ada") async throws -> RemoteFolder {
        let edge = EdgeAddress(SimulatedClient.edge(of: self.ada.cluster.machines[0]))
        let token = (self.user ?? self.ada).token
        let login = FileClientOptions(edges: [edge], .session(Redacted(token)))
        let process = self.ada.cluster.clientMachine.environment
        let client = FileClient(process, loop: process.loops[0], options: login)
        return try await RemoteFolder.open(path, createsMissing: false, client: client)
    }

    fileprivate func createFolders(_ count: Int, in top: RemoteFolder) async throws -> [RemoteItem]
    {
        let places = (0..<count).map { RemotePlace(parent: top.number, name: "\($0)") }
        return try await top.apply(places.map { .createFolder($0) }).compactMap { try $0.get() }
    }
}
