import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import TestSupport
import Testing

/// Changes from the server that must not go unnoticed.
struct ServerChangeTests {
    private static func fill(_ story: SyncStory, _ folders: [(String, Int)]) async throws {
        for (folder, count) in folders {
            try story.tree.createFolder(Array(folder.utf8))
            for number in 0..<count { try story.write("\(folder)/\(number)", "old") }
        }
        await story.sync()
    }

    @Test(
        .ci,
        arguments: [
            ("a", 9, 0, []), ("a", 10, 9, [10]), ("a", 10, 10, []), ("a", 100, 101, [100]),
            (".git", 20, 1, [20]),
        ])
    func `a deletion is reported if it is large, or most of the folder`(
        folder: String, deleted: Int, kept: Int, reported: [Int]
    ) throws {
        try SyncStory.run { story in
            try await Self.fill(story, [(folder, deleted), ("kept", kept)])
            try await story.send("DELETE", story.file(folder))
            #expect(await story.sync() == [])
            #expect(try story.trash.massChanges.map(\.files) == reported)
        }
    }

    @Test(.ci, arguments: ["objects/ab/", "objects/pack/pack-ab", "refs/tags/"], [true, false])
    func `only what git prunes is deleted without a notice`(prefix: String, isGits: Bool) throws {
        try SyncStory.run { story in
            let stem = isGits ? String(repeating: "0", count: 37) : "plan"
            for number in 0..<10 {
                try await story.put(".git/\(prefix)\(stem)\(number)", "\(stem)abc\n")
            }
            await story.sync()
            try await story.send("DELETE", story.file(".git"))
            #expect(await story.sync() == [])
            #expect(try story.trash.massChanges.map(\.files) == (isGits ? [] : [10]))
        }
    }

    @Test func `an agent that cleans up between the steps of an undo takes nothing from it`() throws
    {
        try SyncStory.run { story in
            try await Self.fill(story, [("a", 12)])
            for number in 0..<12 { try await story.put("a/\(number)", "new") }
            await story.sync()
            let process = story.laptop.environment
            let trash = try LocalTrash(process.openFolder("/synced"), process)
            var names: Set<String> = []
            story.laptop.disk.beforeFolderCall = {
                #expect(throws: Never.self) {
                    try story.trash.expire()
                    for item in try story.tree.list(Array("a".utf8)) {
                        names.insert(String(decoding: item.name, as: UTF8.self))
                    }
                }
            }
            defer { story.laptop.disk.beforeFolderCall = {} }
            #expect(try trash.undo(#require(trash.massChanges.first)).count == 12)
            #expect(try Set(story.trashed) == Set((0..<12).map { "a/\($0): new" }))
            // A scan would delete a temporary file.
            #expect(names.count == 12)
        }
    }

    @Test(arguments: [(59, true), (61, false), (-61, false)])
    func `a trash record without a file is kept for an hour`(minutes: Int, isKept: Bool) throws {
        try SyncStory.run { story in
            let path = ".holdfast/trash/1.json"
            try story.tree.createFolder(Array(".holdfast/trash".utf8))
            try story.write(path, "")
            let written = story.laptop.environment.wallClock.milliseconds - Int64(minutes) * 60_000
            try story.tree.setModified(Array(path.utf8), nanoseconds: written * 1_000_000)
            try story.trash.expire()
            #expect(try (story.tree.status(Array(path.utf8)) != nil) == isKept)
        }
    }

    @Test(.ci, arguments: [false, true])
    func `undo reverts a burst across restarts, but no earlier or later edit`(inSubvolume: Bool)
        throws
    {
        try SyncStory.run { story in
            try await Self.fill(story, [("a", 6), ("b", 6)])
            if inSubvolume {
                let folder = try #require(try story.tree.status(Array("a".utf8)))
                story.laptop.disk.folderConditions.subvolume = folder.identity.inode
                await story.sync()
            }
            for text in ["draft", "wanted"] {
                try await story.put("a/5", text)
                await story.sync()
                try await story.pause(.seconds(40))
            }
            for text in ["encrypted", "encrypted again"] {
                for number in 0..<5 { try await story.put("a/\(number)", text) }
                await story.sync()
            }
            #expect(try story.trash.massChanges == [])
            try await story.send("DELETE", story.file("b"))
            await story.sync()
            try story.write("a/0", "an edit that was never sent")
            let trash = try story.trash
            #expect(try trash.undo(#require(trash.massChanges.first)).count == 11)
            #expect(await story.sync() == [])
            for (path, text) in [
                ("a/0", "an edit that was never sent"), ("a/1", "old"), ("a/5", "wanted"),
                ("b/0", "old"),
            ] {
                #expect(await story.remoteText(path) == text)
            }
            #expect(try story.trash.massChanges == [])
            #expect(try story.trashed.contains("a/1: encrypted again"))
        }
    }

    @Test func `files count even if the trash is full, but not if the user excludes them`() throws {
        try SyncStory.run { story in
            story.options.maxTrashBytes = 1
            try await Self.fill(story, [("a", 12), ("b", 10)])
            story.options.excludedPaths = ["b"]
            try await story.send("DELETE", story.file("a"))
            #expect(await story.sync() == [])
            #expect(try story.trash.massChanges.map(\.files) == [12])
        }
    }

    @Test func `edits that another user's pattern hides are listed until it is accepted`() throws {
        try SyncStory.run { story in
            story.options.remotePath = "ada/work"
            for name in ["edited.docx", "same.docx", "notes/a"] {
                try await story.put("work/\(name)", "old")
            }
            try await story.put("work/.holdfastignore", "*.o")
            await story.sync()
            let ben = try await story.addEditor(of: "work")
            let rules = try await story.file("work/.holdfastignore")
                .replacing("files/", with: "content/")
            try await story.send("PUT", rules, "*.o\n*.docx", as: ben)
            #expect(await story.sync() == [])
            // A confirmation covers only what was listed.
            await story.sync(confirms: true)
            try await story.send("PUT", rules, "*.o\n*.docx\nnotes/", as: ben)
            for name in ["edited.docx", "new.docx", "a.o"] { try story.write(name, "new") }
            let hidden = ["edited.docx", "new.docx", "notes"].map { "\($0): newly-ignored" }
            #expect(await story.sync() == hidden)
            #expect(await story.sync(confirms: true) == [])
            #expect(await story.sync() == [])
        }
    }

    @Test func `edits that a folder's new name hides are listed until that is accepted`() throws {
        try SyncStory.run { story in
            for name in ["edited.pdf", "same.pdf"] { try await story.put("docs/\(name)", "old") }
            try await story.put(".holdfastignore", "out/*.pdf\n*.o")
            await story.sync()
            try await story.move("docs", to: "out")
            #expect(await story.sync() == [])
            for name in ["edited.pdf", "new.pdf", "a.o"] { try story.write("out/\(name)", "new") }
            let hidden = ["edited.pdf", "new.pdf"].map { "out/\($0): newly-ignored" }
            #expect(await story.sync() == hidden)
            #expect(await story.sync(confirms: true) == [])
            #expect(await story.sync() == [])
        }
    }

    @Test func `an exclusion follows its folder, wherever that is renamed`() throws {
        try SyncStory.run { story in
            story.options.excludedPaths = ["a/videos"]
            for path in ["a/videos/film", "a/plan"] { try await story.put(path, "text") }
            let agent = story.startAgent()
            func expectOnlyPlan(in folder: String) async throws {
                try await story.wait {
                    try await story.remoteText("\(folder)/plan") == "text"
                        && story.tree.status(Array("\(folder)/plan".utf8)) != nil
                }
                agent.verify()
                try await story.wait { agent.status.state == .upToDate }
                #expect(try story.tree.list(Array(folder.utf8)).count == 1)
            }
            try await expectOnlyPlan(in: "a")
            try await story.move("a", to: "new/b")
            try await expectOnlyPlan(in: "new/b")
            try story.tree.rename(Array("new".utf8), to: Array("c".utf8))
            try await expectOnlyPlan(in: "c/b")
            try await story.move("c/b/videos", to: "c/b/films")
            try await expectOnlyPlan(in: "c/b")
            #expect(await story.remoteText("c/b/films/film") == "text")
        }
    }
}
