import Cryptography
import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// `/v1/tree`, `/v1/changes`, `/v1/mounts` and notifications, through the sync agent's client.
@Suite struct RemoteFolderTests {
    @Test func `a listing has everything below a folder, and the same digest`() throws {
        try APIClient.run { _, ben in
            for path in ["top/a/b/1", "top/a/2", "top/u\u{308}", "other/3"] {
                try await ben.create("ben/\(path)", "ab")
            }
            try await ben.withFolder("ben/top") { top in
                let tree = try await RemoteTree(top.paged(by: 2))
                expectEqual(tree.names, ["1", "2", "a", "b", "ü"])
                expectEqual(tree.state.totals, FolderTotals(files: 3, folders: 2, bytes: 6))
                let remote = try await top.paged(by: 1).digest()
                expectEqual(remote?.digest, tree.digest)
                expectEqual(remote?.change, tree.state.change)
            }
            // The digest as the API reference defines it.
            let page = try await ben.get("tree/\(try await ben.id("ben/other"))")
            let words = ["id", "parent_id"].map { page.string("files.0.\($0)").dropFirst(4) }
            let text = "\(words[0])/\(words[1])/3/\(page.string("files.0.version_id"))"
            try await ben.get("tree/\(page.string("folder.id"))?digest=true")
                .has(["digest": .text(Array(text.utf8).sha256), "next_cursor": .null])
        }
    }

    @Test func `a viewer learns what they may edit in the folder, and a sync session can`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            let paths = ["top/drafts/a", "top/deep/b", "top/old/c", "top/read/d", "other/e"]
            try await ada.create(paths, in: "ada")
            var ids: [String] = []
            for (path, role, user) in [
                ("top", "viewer", "ben"), ("top/read", "viewer", "ben"), ("other", "editor", "ben"),
                ("top/old", "editor", "ben"), ("top/drafts", "editor", "ben"),
                ("top/deep/b", "editor", "crew"),
            ] {
                ids.append(try await ada.id("ada/\(path)"))
                try await ada.grant(role, on: ids[ids.count - 1], to: user)
            }
            try await ada.request("DELETE files/\(ids[3])")
            try await ben.wait(.seconds(5))
            let (top, editable) = (ids[0], Set(ids[4...]))
            let drafts = try #require(UInt64(ids[4].dropFirst(4), radix: 36))

            let viewer = try await ben.signIn(["scope": ["role": "viewer", "folder": .text(top)]])
            try await viewer.get("changes?folder=\(top)").has(["editable": []])
            let sync = try await ben.signIn(["scope": ["role": "editor", "folder": .text(top)]])
            try await sync.withFolder(top) { folder in
                let state = try await RemoteTree(folder).state
                expectEqual(state.isWritable, false)
                expectEqual(Set(state.editableItems.map(folder.id)), editable)
                let attributes = FileAttributes(modifiedNanoseconds: 5)
                let results = try await folder.apply(
                    [drafts, folder.number].map {
                        .put(.new(RemotePlace(parent: $0, name: "new")), bytes: [1], attributes)
                    })
                expectEqual(results.map { (try? $0.get()) != nil }, [true, false])
            }
        }
    }

    @Test func `a folder that moves while it is listed is completed by the next pass`() throws {
        try APIClient.run { _, ben in
            for path in ["a/1", "m/n/2", "m/n/3", "m/o"] { try await ben.create("ben/\(path)") }
            let moved = try await ben.id("ben/m")
            try await ben.withFolder("ben") { root in
                var tree = try await RemoteTree(root.paged(by: 1)) { page in
                    guard page.first?.place.name == "2" else { return }
                    try await ben.expect(200, "PATCH files/\(moved)", ["path": "ben/a/m"])
                }
                expectEqual(tree.names, ["1", "2", "a", "m", "n"])
                try await tree.update()
                expectEqual(tree.sorted, try await RemoteTree(root).sorted)
            }
        }
    }

    @Test func `a move within the folder is one change, and a move into it brings the contents`()
        throws
    {
        try APIClient.run { _, ben in
            for path in ["top/a/1", "out/b/2"] { try await ben.create("ben/\(path)") }
            let inside = try await ben.id("ben/top/a")
            let outside = try await ben.id("ben/out")
            try await ben.withFolder("ben/top") { top in
                var tree = try await RemoteTree(top)
                expectEqual(try await tree.update(), [])
                try await ben.expect(200, "PATCH files/\(inside)", ["name": "c"])
                expectEqual(try await tree.update().count, 1)
                try await ben.expect(200, "PATCH files/\(outside)", ["path": "ben/top/in"])
                try await tree.update()
                expectEqual(tree.names, ["1", "2", "b", "c", "in"])
            }
        }
    }

    @Test func `a cursor from another generation or the future means a restored drive`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben/quiet") { quiet in
                let cursor = try await RemoteTree(quiet).state.cursor
                let earlier = RemoteFolder(
                    client: quiet.client, drive: "ben", number: 9_999, restoreGeneration: "1")
                expectEqual(try await earlier.changes(since: cursor) { _ in true }, .restored)
                try await ben.create("ben/file")
                let later = try await ben.get("changes").string("cursor")
                expectEqual(try await quiet.changes(since: later) { _ in true }, .restored)
                try await ben.get("changes?folder=\(quiet.id(quiet.number))&since=\(later)&wait=60")
                    .has(["reset": true])
            }
        }
    }

    @Test func `a cursor expires only if changes since then are hidden`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/plans/old/1")
            let plans = try await ada.id("ada/plans")
            try await ada.grant("viewer", on: plans, to: "ben")
            try await ben.withFolder("\(plans)/old") { old in
                // The folder's last change is older than the share.
                var tree = try await RemoteTree(old)
                expectEqual(try await tree.update(), [])
                expectTrue(!tree.state.isWritable)
                try await ada.create("ada/plans/old/2")
                expectEqual(try await old.changes(since: tree.state.cursor) { _ in true }, .expired)
            }
        }
    }

    @Test func `a folder is revoked with its share, but not when it is merely missing`()
        throws
    {
        try APIClient.run { ada, ben in
            for name in ["plans", "notes"] {
                try await ada.create("ada/\(name)/sub/1")
                let id = try await ada.id("ada/\(name)")
                try await ada.grant("editor", on: id, to: "ben")
                try await ben.accept(id)
            }
            try await ada.createTeam((ben, "editor"))
            try await ben.eventually { try await ben.get("mounts").list("mounts").count == 3 }
            let plans = try await ada.id("ada/plans")
            try await ben.withFolder("Plans (ada)") { folder in
                expectEqual(folder.id(folder.number), plans)
                expectTrue(try await !folder.isRevoked())
                try await ada.expect(204, "DELETE files/\(plans)/grants/ben")
                try await ben.eventually { try await folder.isRevoked() }
            }
            try await ben.withFolder("crew (team)/new") { folder in
                try await ada.expect(204, "DELETE teams/crew/members/ben")
                try await ben.eventually { try await ben.get("mounts").list("mounts").count == 1 }
                expectTrue(try await !folder.isRevoked())
            }
            for (owner, path) in [(ada, "notes (ada)/sub"), (ben, "ben/own")] {
                try await ben.withFolder(path) { folder in
                    var tree = try await RemoteTree(folder)
                    for line in ["DELETE files", "DELETE trash"] {
                        try await owner.request("\(line)/\(folder.id(folder.number))")
                        await #expect(throws: FileClientError.self) { try await tree.update() }
                        expectTrue(try await !folder.isRevoked())
                    }
                }
            }
        }
    }

    @Test func `the hashes of a file's versions are listed newest first`() throws {
        try APIClient.run { _, ben in
            for text in ["1", "2", "3"] { try await ben.put("ben/file", text) }
            try await ben.withFolder("ben") { root in
                let file = try await RemoteTree(root).sorted[0]
                let versions = try await root.contentHashes(ofVersionsOf: file.number)
                expectEqual(versions.first?.version, file.file?.version)
                expectEqual(
                    versions.map { Hex.encode($0.hash ?? []) },
                    ["3", "2", "1"].map { Array($0.utf8).contentHash })
            }
        }
    }

    @Test(.full) func `a watcher wakes for a change at once, also after a cancelled wait`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben/top") { top in
                let watcher = RemoteWatcher(top)
                defer { watcher.close() }
                var tree = try await RemoteTree(top)
                // A new WebSocket may have missed a change.
                expectTrue(await ben.wakes(watcher, tree, within: .seconds(1)))
                for name in ["1", "2"] {
                    // A WebSocket outlives its first heartbeat.
                    expectTrue(await !ben.wakes(watcher, tree, within: .seconds(50)))
                    try await ben.create("ben/top/\(name)")
                    expectTrue(await ben.wakes(watcher, tree, within: .milliseconds(200)))
                    try await tree.update()
                }
                expectEqual(tree.names, ["1", "2"])
            }
        }
    }

    @Test(.ci) func `a watcher whose edge crashes follows the folder through another`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben/top") { top in
                let tree = try await RemoteTree(top)
                // Consecutive connections go to different edges.
                let watchers = (0..<3).map { _ in RemoteWatcher(top) }
                defer { for watcher in watchers { watcher.close() } }
                for watcher in watchers {
                    await watcher.wait(after: tree.state.change)
                }
                ben.testbed[1].crash()
                for watcher in watchers {
                    _ = await ben.wakes(watcher, tree, within: .seconds(50))
                    _ = await ben.wakes(watcher, tree, within: .seconds(5))
                }
                try await ben.create("ben/top/1")
                for watcher in watchers {
                    expectTrue(await ben.wakes(watcher, tree, within: .seconds(6)))
                }
            }
        }
    }

    @Test func `a request to silent edges ends when it is cancelled`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben") { root in
                for _ in 0..<3 { _ = try await root.digest() }
                for machine in ben.testbed.cluster.machines { machine.pause() }
                let start = ben.testbed.simulator.now
                _ = await ben.finishes(within: .seconds(1)) {
                    await #expect(throws: FileClientError.cancelled) { try await root.digest() }
                }
                expectTrue(ben.testbed.simulator.now - start < .seconds(2))
            }
        }
    }
}

extension APIClient {
    fileprivate func wakes(
        _ watcher: RemoteWatcher, _ tree: RemoteTree, within span: Duration
    ) async -> Bool {
        let change = tree.state.change
        return await self.finishes(within: span) {
            await watcher.wait(after: change)
        }
    }

    /// Runs work on the client's machine, and cancels it unless it finishes in time.
    fileprivate func finishes(
        within span: Duration, _ work: @escaping @Sendable () async -> Void
    ) async -> Bool {
        let loop = self.testbed.cluster.clientMachine.environment.loops[0]
        return await withTaskGroup(of: Bool.self) { group in
            group.addTask {
                await work()
                return true
            }
            group.addTask {
                try? await loop.sleep(for: span)
                return false
            }
            defer { group.cancelAll() }
            return await group.next() ?? false
        }
    }
}
