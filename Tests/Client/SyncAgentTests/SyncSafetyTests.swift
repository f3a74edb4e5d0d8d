import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import TestSupport
import Testing

/// The local trash, and files that are no longer ignored.
struct SyncSafetyTests {
    private static let twoFilesBytes: UInt64 = 20_000

    @Test func `the trash gets what is deleted or replaced, but no unsent edit`() throws {
        try SyncStory.run { story in
            for path in ["a/deleted", "replaced", "edited"] { try await story.put(path, "old") }
            await story.sync()
            try story.write("edited", "unsent")
            for path in ["a", "edited"] { try await story.send("DELETE", story.file(path)) }
            try await story.put("replaced", "new")
            #expect(await story.sync() == [])
            #expect(try story.trashed.sorted() == ["a/deleted: old", "replaced: old"])
            let trash = try story.trash
            let paths = try trash.oldestFirst.map(trash.restore).sorted()
            #expect(paths[0] == "a/deleted" && paths[1].hasPrefix("replaced (restored "))
            let texts = try (paths + ["replaced", "edited"]).map(story.read)
            #expect(texts == ["old", "old", "new", "unsent"])
        }
    }

    @Test func `a name can be trashed as a file and as a folder, however long it is`() throws {
        try SyncStory.run { story in
            let name = String(repeating: "n", count: 255)
            for path in [name, "\(name)/inner"] {
                try await story.put(path, "text")
                await story.sync()
                try await story.send("DELETE", story.file(name))
                #expect(await story.sync() == [])
            }
            let trash = try story.trash
            #expect(try trash.oldestFirst.map(trash.restore) == [name, "inner"])
        }
    }

    @Test func `a full trash drops only what the server has, and then asks`() throws {
        try SyncStory.run { story in
            story.options.maxTrashBytes = Self.twoFilesBytes
            for path in ["a", "b", "c", "d", "e"] { try await story.put(path, path) }
            await story.sync()
            func purge(_ path: String) async throws {
                try await story.send("DELETE", story.file(path))
                try await story.send("DELETE", "trash")
            }
            try await purge("a")
            await story.sync()
            try await story.put("b", "new")
            await story.sync()
            try await purge("c")
            #expect(await story.sync() == [])
            #expect(try story.trashed == ["a: a", "c: c"])
            // The server has it in its own trash.
            try await story.send("DELETE", story.file("d"))
            #expect(await story.sync() == [])

            try await purge("e")
            try await story.put("b", "newer")
            try await story.send("DELETE", story.file("b") + "/versions")
            #expect(await story.sync()?.sorted() == ["b: local-trash-full", "e: local-trash-full"])
            #expect(try ["b", "e"].map(story.read) == ["new", "e"])
            #expect(await story.sync(confirms: true) == [])
            #expect(try story.trashed.sorted() == ["a: a", "b: new", "c: c", "e: e"])
        }
    }

    @Test(
        .ci,
        arguments: [(400, 0, 1), (400, 6, 1), (-400, 0, 1), (6, 400, 1), (7, 7, 0), (-400, 7, 0)])
    func `the trash expires only if both the date and the uptime say so`(
        dateDays: Int, uptimeDays: Int, kept: Int
    ) throws {
        try SyncStory.run { story in
            for text in ["old", "new", "new"] {
                try await story.put("plan", text)
                await story.sync()
            }
            story.laptop.jumpWallClock(by: .seconds(dateDays * 86_400))
            let clock = ".holdfast/trash/age.clock"
            // The reading is from before a reboot, since its uptime is larger than the current one.
            let age = uptimeDays * 86_400_000 + 60_000
            let reading = #"{"ageMilliseconds": \#(age), "uptimeMilliseconds": 999999999999}"#
            if uptimeDays > 0 { try story.write(clock, story.read(clock) + reading) }
            #expect(await story.sync() == [])
            #expect(try story.trashed.count == kept)
        }
    }

    @Test(arguments: [("shared/trip", "shared/old/trip"), ("shared/trip/plan", "shared/plan")])
    func `an edit after a move out of a share stays out, although the item was moved within it`(
        from: String, to: String
    ) throws {
        try SyncStory.run { story in
            for path in ["shared/trip/plan", "own/notes"] { try await story.put(path, "old") }
            _ = try await story.addEditor(of: "shared")
            await story.sync()
            try story.rename("shared/trip", to: "own/trip")
            try story.write("own/trip/plan", "secret")
            try await story.move(from, to: to)
            #expect(await story.sync() == [])
            #expect(await story.remoteText("own/trip/plan") == "secret")
        }
    }

    @Test func `so does an edit that keeps the size and the time`() throws {
        try SyncStory.run { story in
            for path in ["shared/plan", "shared/old/notes", "own/notes"] {
                try await story.put(path, "old")
            }
            await story.sync()
            try story.rename("shared/plan", to: "own/plan")
            let path = Array("own/plan".utf8)
            let time = try #require(try story.tree.status(path)).modifiedNanoseconds
            try story.write("own/plan", "new")
            try story.tree.setModified(path, nanoseconds: time)
            try await story.move("shared/plan", to: "shared/old/plan")
            await story.sync()
            #expect(await story.remoteText("own/plan") == "new")
        }
    }

    enum Attack: CaseIterable {
        case rename, moveTwice, editRules, deleteRules, renameRules, changeCase,
            renameAndDeleteRules

        /// Returns the secret's new path.
        func run(_ story: SyncStory) async throws -> String {
            switch self {
            case .rename:
                try await story.move("app/config", to: "app/open")
                return "app/open/secret"
            case .moveTwice:
                try await story.move("app", to: "other/app")
                await story.sync()
                try await story.move("other/app/config", to: "open")
                return "open/secret"
            case .editRules: try await story.put(".holdfastignore", "none")
            case .deleteRules: try await story.send("DELETE", story.file(".holdfastignore"))
            case .renameRules: try await story.move(".holdfastignore", to: "rules")
            case .changeCase: try await story.move(".holdfastignore", to: ".HoldfastIgnore")
            case .renameAndDeleteRules:
                _ = try await Self.deleteRules.run(story)
                await story.sync()
                return try await Self.rename.run(story)
            }
            return "app/config/secret"
        }
    }

    private static func hideSecret(_ story: SyncStory) async throws {
        try await story.put(".holdfastignore", "app/config/secret")
        try await story.put("app/config/public", "old")
        await story.sync()
        try story.write("app/config/secret", "mine")
    }

    @Test(.ci, arguments: Attack.allCases)
    func `what another user stops ignoring waits for confirmation`(attack: Attack) throws {
        try SyncStory.run { story in
            try await Self.hideSecret(story)
            let path = try await attack.run(story)
            #expect(await story.sync() == ["\(path): no-longer-ignored"])
            try story.write(path + "-new", "not secret")
            #expect(await story.sync() == ["\(path): no-longer-ignored"])
            #expect(await story.sync(confirms: true) == ["\(path): no-longer-ignored"])
            #expect(await story.sync(uploads: path) == [])
            _ = try await story.file(path)
        }
    }

    @Test func `a held file that leaves and comes back is still held`() throws {
        try SyncStory.run { story in
            try await Self.hideSecret(story)
            let path = try await Attack.editRules.run(story)
            await story.sync()
            try story.tree.remove(Array(path.utf8))
            #expect(await story.sync() == [])
            try await story.move("app", to: "open")
            await story.sync()
            try story.write("open/config/secret", "mine")
            #expect(await story.sync() == ["open/config/secret: no-longer-ignored"])
        }
    }

    @Test func `a secret is held even if it is written later, or over a decoy`() throws {
        try SyncStory.run { story in
            for rules in ["*.env", "none"] {
                try await story.put(".holdfastignore", rules)
                await story.sync()
            }
            try await story.put("decoy.env", "")
            #expect(await story.sync() == [])
            for path in ["decoy.env", "later.env"] { try story.write(path, "mine") }
            let held = ["decoy.env: no-longer-ignored", "later.env: no-longer-ignored"]
            #expect(await story.sync()?.sorted() == held)
            try await story.move("decoy.env", to: "open")
            #expect(await story.sync()?.sorted() == held)
            #expect(await story.sync(uploads: "later.env") == [held[0]])
            try story.write("later.env", "edited")
            #expect(await story.sync() == [held[0]])
        }
    }

    @Test func `the user's own rename is asked about too, until the folder is back`() throws {
        try SyncStory.run { story in
            try await Self.hideSecret(story)
            try await story.move("app", to: "theirs")
            await story.sync()
            for (from, to, problems) in [
                ("theirs", "mine", ["mine/config/secret: no-longer-ignored"]), ("mine", "app", []),
                ("app", "open", ["open/config/secret: no-longer-ignored"]),
            ] {
                try story.tree.rename(Array(from.utf8), to: Array(to.utf8))
                #expect(await story.sync() == problems)
            }
            #expect(await story.sync(uploads: "open") == [])
            _ = try await story.file("open/config/secret")
        }
    }

    @Test(.full, arguments: [CrashKind.killed, .powerCut])
    func `a crash at any step loses no trashed file and uploads no secret`(kind: CrashKind) throws {
        try SyncStory.run { story in
            for step in stride(from: 0, to: .max, by: Tier.pick(3, long: 1)) {
                try await Self.hideSecret(story)
                try await story.put(".holdfastignore", "none")
                try await story.send("DELETE", story.file("app/config/public"))
                try await story.move("app", to: "open")
                let before = try story.trashed.count
                story.laptop.die(kind, afterDiskOperations: step)
                await story.sync()
                if story.laptop.isRunning { return #expect(step > 20) }
                story.laptop.restart()
                #expect(await story.sync() == ["open/config/secret: no-longer-ignored"], "\(step)")
                let added = try story.trashed.dropFirst(before).map {
                    $0.replacing("open/", with: "app/")
                }
                #expect(
                    added.sorted() == [
                        ".holdfastignore: app/config/secret", "app/config/public: old",
                    ], "\(step)")
                try story.tree.remove(Array("open/config/secret".utf8))
                await story.sync(uploads: "")
                try await story.send("DELETE", story.file("open"))
                let trash = try story.trash
                for item in trash.oldestFirst { try trash.remove(item.id) }
            }
        }
    }
}
