import APITesting
import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import SyncPlan
import Synchronization
import TestSupport
import Testing
import Workloads

/// Ben's folder `Plans`, with the files `a` and `sub/b`, inside Ada's synced folder.
struct SyncShareTests {
    static let share = "Plans (ben)"

    struct Owner {
        let story: SyncStory
        let ben: APIClient
        let id: String

        @discardableResult
        func send(_ method: String, _ path: String, _ body: String = "") async throws -> APIResponse
        {
            try await self.story.send(method, path, body, as: self.ben)
        }

        func grant(_ role: String) async throws {
            try await self.send(
                "POST", "files/\(self.id)/grants", #"{"username": "ada", "role": "\#(role)"}"#)
            try await self.story.pause(.seconds(3))
            try await self.story.send(
                "PATCH", "shares/with-me/\(self.id)", #"{"state": "accepted"}"#)
        }

        /// Returns the names of everything in the share, and then in Ada's own drive.
        func names() async throws -> [[String]] {
            try await [self.send("GET", "tree/\(self.id)"), self.story.send("GET", "tree/ada:1")]
                .map {
                    guard case .array(let files)? = $0.document?["files"] else { return ["?"] }
                    return files.compactMap { $0["name"]?.text }
                        .sorted()
                }
        }

        func isUntouched() async throws -> Bool {
            try await self.names() == [["a", "b", "sub"], []]
        }
    }

    func run(
        as role: String = "editor",
        _ body: @escaping @Sendable (SyncStory, Owner) async throws -> Void
    ) throws {
        try SyncStory.run { story in
            let ben = try await APIClient.create("ben", in: story.ada.cluster)
            for path in ["a", "sub/b"] {
                try await story.send("PUT", "content/ben/Plans/\(path)?parents=true", path, as: ben)
            }
            let folder = try await story.send("GET", "files?path=ben/Plans", as: ben)
            let owner = Owner(
                story: story, ben: ben, id: try #require(folder.document?["id"]?.text))
            try await owner.grant(role)
            story.options.includesShares = true
            try await body(story, owner)
        }
    }

    @Test func `a share is not merged with a local folder of its name`() throws {
        try self.run { story, owner in
            try story.tree.createFolder(Array(Self.share.utf8))
            try story.write("\(Self.share)/diary", "private")
            #expect(await story.sync() == [])
            #expect(try story.read("\(Self.share) (2)/a") == "a")
            #expect(try await owner.names() == [["a", "b", "sub"], [Self.share, "diary"]])
        }
    }

    @Test(arguments: ["editor", "viewer"])
    func `a renamed share is recognized after all state is lost`(role: String) throws {
        try self.run(as: role) { story, owner in
            await story.sync()
            try story.rename(Self.share, "Mine")
            for path in [".holdfast", "Mine/.holdfast", "Mine/a"] { try story.removeAll(path) }
            try story.tree.createFolder(Array(".holdfast".utf8))
            story.options.includesShares = false
            #expect(await story.sync() == ["Mine: stray-share"])
            story.options.includesShares = true
            #expect(await story.sync() == [])
            #expect(try story.top == ["Mine"] && story.read("Mine/a") == "a")
            #expect(try await owner.isUntouched())
        }
    }

    @Test(
        .full,
        arguments: [
            [".holdfast-share", "a", "sub", ".holdfast"], ["a", "sub/b", "sub", ".holdfast"],
            [".holdfast", "a"],
        ], [true, false])
    func `a slow removal changes nothing on the server`(order: [String], hasBirthTimes: Bool) throws
    {
        try self.run { story, owner in
            story.laptop.disk.folderConditions.hasBirthTimes = hasBirthTimes
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for path in order {
                try story.removeAll("\(Self.share)/\(path)")
                try await story.pause(.seconds(1))
                agent.answerAll(.confirm)
                try await story.pause(.seconds(8))
            }
            try story.removeAll(Self.share)
            try await story.pause(.seconds(70))
            #expect(try await owner.isUntouched())
            #expect(try story.top == [] && agent.status.state == .upToDate)
            #expect(agent.status.notices.map(\.code) == ["share-removed"])
        }
    }

    @Test(.ci, arguments: [true, false])
    func `deletions wait while ignored files are being removed`(removesShare: Bool) throws {
        try self.run { story, owner in
            await story.sync()
            let ignored = "\(Self.share)/lost+found"
            for path in [ignored, "\(ignored)/deep"] {
                try story.tree.createFolder(Array(path.utf8))
            }
            let files = (0..<10).map { "\(ignored)/deep/\($0)" }
            for path in files { try story.write(path, "") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for path in ["\(Self.share)/a"] + files {
                try story.removeAll(path)
                try await story.pause(.seconds(4))
            }
            if removesShare { try story.removeAll(Self.share) }
            try await story.pause(.seconds(30))
            #expect(try await owner.names()[0].contains("a") == removesShare)
        }
    }

    @Test(.ci, arguments: [true, false])
    func `a folder that grows like a copy of a share waits for the marker`(isCopy: Bool) throws {
        try self.run { story, owner in
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.tree.createFolder(Array("Copy".utf8))
            try await story.pause(.milliseconds(500))
            for size in 1...8 {
                try story.write("Copy/a", String(repeating: "a", count: size))
                try await story.pause(.seconds(4))
            }
            if isCopy {
                try story.write("Copy/.holdfast-share", story.read("\(Self.share)/.holdfast-share"))
            }
            try await story.pause(.seconds(30))
            #expect(try await owner.names()[1] == (isCopy ? [] : ["Copy", "a"]))
        }
    }

    @Test func `a share on its own keeps edits set aside after its state is lost`() throws {
        try self.run { story, owner in
            (story.options.includesShares, story.options.remotePath) = (false, owner.id)
            await story.sync()
            try story.write("new", "unsent")
            try await owner.send("DELETE", "files/\(owner.id)/grants/ada")
            try await story.pause(.seconds(3))
            await story.sync()
            try story.removeAll(".holdfast/state")
            try await owner.grant("editor")
            #expect(await story.sync() == ["Unsynced: set-aside"])
            #expect(try await owner.isUntouched())
        }
    }

    @Test(.ci, arguments: [true, false])
    func `a restored ignore file doesn't pass for the user's own edit`(isInShare: Bool) throws {
        try self.run { story, owner in
            let (local, remote) = isInShare ? ("\(Self.share)/", "ben/Plans") : ("", "ada")
            let user = isInShare ? owner.ben : story.ada
            await story.sync()
            for name in [".holdfastignore", "x.doc"] { try story.write(local + name, "*.doc") }
            #expect(await story.sync() == [])
            let old = try await story.send("GET", "files?path=\(remote)/.holdfastignore", as: user)
            let id = try #require(old.document?["id"]?.text)
            let version = try #require(old.document?["version_id"]?.text)
            try story.write(local + ".holdfastignore", "*.obj")
            #expect(await story.sync() == ["\(local)x.doc: no-longer-ignored"])
            #expect(await story.sync(uploads: local + "x.doc") == [])
            for _ in 0..<2 {
                try await story.send("POST", "files/\(id)/versions/\(version)/restore", as: user)
                await story.sync()
                try story.write(local + "x.doc", "edited")
                #expect(await story.sync() == ["\(local)x.doc: newly-ignored"])
            }
            try story.write(local + ".holdfastignore", "*.doc\n*.obj")
            #expect(await story.sync() == [])
        }
    }

    @Test func `a share gets a name that exFAT can store`() throws {
        try self.run { story, owner in
            try await owner.send("PATCH", "files/\(owner.id)", #"{"path": "ben/Q1: why?"}"#)
            try await owner.grant("viewer")
            #expect(await story.sync() == [])
            #expect(try story.top == ["Q1_ why_ (ben)"])
        }
    }

    @Test func `the deletion guard counts and is confirmed per share`() throws {
        try self.run { story, owner in
            for number in 0..<30 { try await story.put("own/\(number)", "") }
            for number in 0..<10 { try await owner.send("PUT", "content/ben/Plans/sub/\(number)") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.removeAll("\(Self.share)/sub")
            try await story.wait { agent.status.heldDeletions == 12 }
            try story.removeAll("own")
            try await story.wait { agent.status.heldDeletions == 43 }
            agent.answerAll(.confirm, in: Self.share)
            try await story.wait { try await owner.names()[0] == ["a"] }
            #expect(agent.status.heldDeletions == 31 && agent.status.verified == nil)
        }
    }

    @Test(arguments: [true, false])
    func `a copy of a share is not synced, even once the original is gone`(hasBirthTimes: Bool)
        throws
    {
        try self.run { story, owner in
            story.laptop.disk.folderConditions.hasBirthTimes = hasBirthTimes
            await story.sync()
            try story.tree.createFolder(Array("Copy".utf8))
            for name in ["a", ".holdfast-share"] {
                try story.write("Copy/\(name)", story.read("\(Self.share)/\(name)"))
            }
            #expect(await story.sync() == ["Copy: stray-share"])
            try story.removeAll(Self.share)
            #expect(await story.sync() == ["Copy: stray-share"])
            try story.write("Copy/diary", "private")
            // A survey that was under way saves what it had read.
            let records = try story.read(".holdfast/shares")
            try ShareFolders(story.tree).include(Self.share)
            try story.write(".holdfast/shares", records)
            #expect(await story.sync() == ["Copy: stray-share"])
            #expect(try story.top == ["Copy", Self.share])
            #expect(try await owner.isUntouched())
        }
    }

    @Test func `a share that is moved into a folder waits until it is back`() throws {
        try self.run { story, owner in
            try await story.put("own/c", "c")
            await story.sync()
            try story.rename(Self.share, "own/moved")
            try story.write("own/moved/new", "new")
            #expect(await story.sync() == ["own/moved: stray-share"])
            try story.rename("own/moved", "back")
            #expect(await story.sync() == [])
            #expect(try await owner.names() == [["a", "b", "new", "sub"], ["c", "own"]])
        }
    }

    @Test(.full, arguments: [0, 100])
    func `a moved file stays in its drive until the other one has it`(maxWatches: Int) throws {
        try self.run(as: "viewer") { story, owner in
            story.laptop.disk.folderConditions.maxWatches = maxWatches
            for path in ["own/c", "d"] { try await story.put(path, path) }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.rename("own", "\(Self.share)/moved")
            try story.removeAll("d")
            try story.write("\(Self.share)/as large as d", "x")
            try await story.pause(.seconds(70))
            #expect(agent.status.problems.first?.code == "moving")
            #expect(try await owner.names() == [["a", "b", "sub"], ["c", "own"]])
            try story.removeAll("\(Self.share)/as large as d")
            try await owner.grant("editor")
            try story.rename("\(Self.share)/a", "a")
            try await story.pause(.seconds(200))
            #expect(try await owner.names() == [["b", "c", "moved", "sub"], ["a"]])
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a revoked share goes to the trash, and comes back if it is shared again`(hasEdit: Bool)
        throws
    {
        try self.run { story, owner in
            await story.sync()
            if hasEdit { try story.write("\(Self.share)/new", "unsent") }
            try await owner.send("DELETE", "files/\(owner.id)/grants/ada")
            try await story.pause(.seconds(3))
            #expect(await story.sync() == (hasEdit ? ["\(Self.share): share-revoked"] : []))
            #expect(
                try story.trashed.sorted() == ["a", "sub/b"].map { "\(Self.share)/\($0): \($0)" })
            #expect(try story.trash.oldestFirst.map(\.record.isRevoked) == [true, true])
            #expect(
                try hasEdit ? story.read("\(Self.share)/Unsynced/new") == "unsent" : story.top == []
            )
            try await owner.grant("editor")
            #expect(await story.sync() == (hasEdit ? ["\(Self.share)/Unsynced: set-aside"] : []))
            #expect(try story.top.map { try story.read("\($0)/a") } == ["a"])
            #expect(try await owner.isUntouched())
        }
    }

    @Test(.full, arguments: [(false, false), (true, false), (true, true)])
    func `a revoked share's agent rests until it is shared again`(
        hasEdit: Bool, emptiesFolder: Bool
    ) throws {
        try self.run(as: "viewer") { story, owner in
            let notices = Mutex<[String]>([])
            story.options.log = { event in
                if case .notice(let text) = event { notices.withLock { $0.append(text) } }
            }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            if hasEdit { try story.write("\(Self.share)/new", "unsent") }
            try await story.pause(.seconds(3))
            // An agent that still ran would retry between any two steps of the removal.
            story.laptop.durations.lanes[.disk] = .seconds(20)
            try await owner.send("DELETE", "files/\(owner.id)/grants/ada")
            try await story.pause(.seconds(300))
            let since = notices.withLock { $0.drop { !$0.contains("no longer have access") } }
            #expect(since.count == 1, "\(since)")
            #expect(try story.top == (hasEdit ? [Self.share] : []))

            story.laptop.durations.lanes[.disk] = nil
            try await story.pause(.seconds(40))
            agent.answerAll(.confirm, in: Self.share)
            try await story.pause(.seconds(2))
            #expect(agent.status.state == (hasEdit ? .incomplete : .upToDate))
            if emptiesFolder {
                for name in ["Unsynced", ".holdfast"] {
                    try story.removeAll("\(Self.share)/\(name)")
                }
                try await story.pause(.seconds(40))
                #expect(try story.top == [] && agent.status.state == .upToDate)
            }
            try await owner.grant("viewer")
            try await story.pause(.seconds(40))
            #expect(try story.top.map { try story.read("\($0)/a") } == ["a"])
        }
    }

    @Test func `an exclusion follows the renames of its folder and of the share`() throws {
        try self.run { story, owner in
            story.options.excludedPaths = ["\(Self.share)/sub/b"]
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for (from, to) in [("\(Self.share)/sub", "\(Self.share)/new"), (Self.share, "Mine")] {
                try story.rename(from, to)
                try await story.pause(.seconds(5))
            }
            #expect(try story.tree.list(Array("Mine/new".utf8)) == [])
            #expect(try await owner.names() == [["a", "b", "new"], []])
        }
    }

    @Test(.full) func `a broken share holds other deletions, visibly, until it is repaired`() throws
    {
        try self.run { story, owner in
            try await story.put("own", "own")
            await story.sync()
            try story.removeAll("\(Self.share)/.holdfast")
            try story.write("\(Self.share)/.holdfast", "not a folder")
            try story.removeAll("own")
            let agent = story.startAgent()
            try await story.wait {
                agent.status.problems.map(\.code) == ["moving", "share-stopped"]
            }
            try await story.pause(.seconds(450))
            #expect(agent.status.problems.map(\.code) == ["moving", "share-stopped"])
            try story.remove("\(Self.share)/.holdfast")
            try await story.pause(.seconds(150))
            #expect(try await owner.isUntouched())
        }
    }

    @Test(.full, arguments: [true, false])
    func `what a revocation has set aside is never uploaded`(losesState: Bool) throws {
        try self.run { story, owner in
            await story.sync()
            try story.write("\(Self.share)/new", "unsent")
            try await owner.send("DELETE", "files/\(owner.id)/grants/ada")
            try await story.pause(.seconds(3))
            await story.sync()
            try await owner.grant("editor")
            if losesState {
                try story.removeAll("\(Self.share)/.holdfast")
            } else {
                // The owner can do the same by renaming an excluded folder.
                story.options.excludedPaths = ["\(Self.share)/Unsynced"]
                await story.sync()
                story.options.excludedPaths = []
            }
            #expect(await story.sync() == ["\(Self.share)/Unsynced: set-aside"])
            #expect(try await owner.isUntouched())
        }
    }

    @Test(.ci) func `a trashed file is never restored into another drive`() throws {
        try self.run { story, owner in
            try await story.put("Mine/diary", "private")
            await story.sync()
            try await story.send("DELETE", story.file("Mine"))
            await story.sync()
            try story.rename(Self.share, "Mine")
            _ = try story.trash.restore(#require(story.trash.oldestFirst.first))
            await story.sync()
            #expect(try await owner.names() == [["a", "b", "sub"], ["diary"]])
        }
    }

    @Test(.ci) func `a share that its owner deletes never silences an alert`() throws {
        try self.run { story, owner in
            for number in 0..<10 { try await owner.send("PUT", "content/ben/Plans/\(number)") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for number in 0..<10 { try await owner.send("PUT", "content/ben/Plans/\(number)", "x") }
            try await story.wait { !agent.status.notices.isEmpty }
            try await owner.send("DELETE", "files/\(owner.id)")
            try await story.pause(.seconds(70))
            var (history, titles, signedOut) = (AlertHistory(), [String](), SyncStatus())
            signedOut.state = .stopped(.remote(.sessionExpired))
            for status in [signedOut, agent.status, agent.status, signedOut] {
                try await story.pause(.seconds(30))
                guard let alert = history.next(in: status, at: story.simulator.now) else {
                    continue
                }
                history.didShow(alert, at: story.simulator.now)
                titles.append(alert.title)
            }
            #expect(
                titles == [
                    "Sign in to keep syncing", "Files were removed or replaced",
                    "A shared folder is no longer synced", "Sign in to keep syncing",
                ], "\(agent.status.problems)")
        }
    }

    @Test(.ci) func `a request for a share without an agent never reaches another drive`() throws {
        try self.run { story, _ in
            for number in 0..<10 { try await story.put("own/\(number)", "") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for path in ["own", "\(Self.share)/.holdfast-share"] { try story.removeAll(path) }
            try await story.wait {
                agent.status.heldDeletions == 11
                    && agent.status.problems.map(\.code) == ["stray-share"]
            }
            agent.answerAll(.confirm, in: Self.share)
            try await story.pause(.seconds(5))
            #expect(agent.status.heldDeletions == 11)
            let file = await agent.state(
                of: "\(Self.share)/a", on: story.ada.cluster.clientMachine.environment.loops[0])
            #expect(file?.state == .notSynced)
        }
    }

    @Test(.ci) func `another user can't plant a marker`() throws {
        try self.run { story, owner in
            for path in [".holdfast-share", "sub/.Holdfast-Share"] {
                try await owner.send("PUT", "content/ben/Plans/\(path)", #""ada:1""#)
            }
            for _ in 0..<2 { #expect(await story.sync() == []) }
            #expect(try story.tree.list(Array("\(Self.share)/sub".utf8)).count == 1)
        }
    }
}

extension SyncStory {
    var top: [String] {
        get throws {
            try self.tree.list([]).map { String(decoding: $0.name, as: UTF8.self) }.filter {
                $0 != ".holdfast"
            }
        }
    }

    fileprivate func rename(_ from: String, _ to: String) throws {
        try self.tree.rename(Array(from.utf8), to: Array(to.utf8))
    }

    fileprivate func removeAll(_ path: String) throws {
        let bytes = Array(path.utf8)
        guard try self.tree.status(bytes)?.kind == .directory else {
            return try self.tree.remove(bytes)
        }
        for item in try self.tree.list(bytes) {
            try self.removeAll("\(path)/\(String(decoding: item.name, as: UTF8.self))")
        }
        _ = try self.tree.removeFolder(bytes)
    }
}
