import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import TestSupport
import Testing

/// What is deleted, and what only looks deleted.
struct SyncDeletionTests {
    @Test(.ci) func `held deletions stay held after a restart, and so does their folder's move`()
        throws
    {
        try SyncStory.run { story in
            for path in ["trip", "shared"] { try story.tree.createFolder(Array(path.utf8)) }
            for number in 0..<44 { try story.write("trip/\(number)", "\(number)") }
            await story.sync()
            _ = try await story.addEditor(of: "shared")
            for number in 0..<16 { try story.remove("trip/\(number)") }
            await story.sync()
            #expect(await story.remoteText("trip/0") != "0")
            for number in 16..<28 { try story.remove("trip/\(number)") }
            try story.rename("trip", to: "shared/trip")
            for _ in 0..<2 {
                await story.sync()
                #expect(await story.remoteText("trip/16") == "16")
                try await story.pause(.seconds(700))
            }
            #expect(await story.sync(confirms: true) == [])
            #expect(await story.remoteText("shared/trip/28") == "28")
        }
    }

    @Test(.ci) func `replacing files one by one is stopped at half of them`() throws {
        try SyncStory.run { story in
            for number in 0..<24 { try story.write("\(number)", "\(number)") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for number in 0..<24 {
                try story.write("\(number).locked", "encrypted \(number)")
                try story.remove("\(number)")
                try await story.pause(.seconds(3))
            }
            #expect(agent.status.heldDeletions == 12)
        }
    }

    @Test(arguments: ["file", "folder"])
    func `an item that is moved into a folder that can't be synced stays on the server`(
        item: String
    )
        throws
    {
        try SyncStory.run { story in
            for path in ["Docs/a", "file", "folder/inner"] { try await story.put(path, "text") }
            await story.sync()
            for path in ["docs", "docs/old"] { try story.tree.createFolder(Array(path.utf8)) }
            try story.rename(item, to: "docs/old/\(item)")
            #expect(await story.sync() == ["docs: name-collision"])
            for path in ["file", "folder/inner"] { #expect(await story.remoteText(path) == "text") }
            try story.rename("docs", to: "other")
            #expect(await story.sync() == [])
        }
    }

    @Test func `a deleted folder goes although a file manager has visited it`() throws {
        try SyncStory.run { story in
            for path in ["visited/a/file", "kept/file"] { try await story.put(path, "text") }
            await story.sync()
            for path in ["visited/.directory", "visited/a/._file", "kept/.file.swp"] {
                try story.write(path, "ignored")
            }
            for path in ["visited", "kept"] { try await story.send("DELETE", story.file(path)) }
            #expect(await story.sync() == [])
            #expect(try story.listing("") == [".holdfast", "kept"])
        }
    }

    @Test func `a confirmation of deletions lets through no move that wasn't listed`() throws {
        try SyncStory.run { story in
            for path in ["trip/passport", "shared/a"] { try await story.put(path, "text") }
            _ = try await story.addEditor(of: "shared")
            story.options.excludedPaths = ["trip/passport"]
            await story.sync()
            try story.rename("trip", to: "shared/trip")
            #expect(await story.sync(confirms: true) == ["shared/trip: move-held"])
        }
    }

    @Test func `a move that waits for a change that can't be sent is listed`() throws {
        try SyncStory.run { story in
            for path in ["trip/passport", "shared/a", "Docs/a"] {
                try await story.put(path, "text")
            }
            await story.sync()
            _ = try await story.addEditor(of: "shared")
            try story.tree.createFolder(Array("docs".utf8))
            try story.rename("trip/passport", to: "docs/passport")
            try story.rename("trip", to: "shared/trip")
            #expect(await story.sync() == ["shared/trip: move-held", "docs: name-collision"])
            #expect(await story.remoteText("trip/passport") == "text")
            #expect(await story.sync(confirms: true) == ["docs: name-collision"])
        }
    }

    @Test func `a folder doesn't move with a file that was never downloaded`() throws {
        try SyncStory.run { story in
            for path in ["trip/plan", "shared/a"] { try await story.put(path, "text") }
            await story.sync()
            _ = try await story.addEditor(of: "shared")
            try await story.put("trip/passport", "text")
            story.laptop.disk.capacityBytes = story.laptop.disk.usedBytes + (3 << 20)
            try story.rename("trip", to: "shared/trip")
            #expect(await story.sync()?.contains("shared/trip: move-held") == true)
        }
    }

    @Test func `selective sync removes nothing from a folder that is moved and edited`() throws {
        try SyncStory.run { story in
            for path in ["top/a/trip/plan", "top/b/x"] { try await story.put(path, "old") }
            story.options.excludedPaths = ["top", "top/a/.", "top/a/trip/videos", "top/b/."]
            await story.sync()
            try story.write("top/a/trip/plan", "new")
            try story.rename("top/a/trip", to: "top/b/trip")
            #expect(await story.sync() == [])
            #expect(await story.remoteText("top/b/trip/plan") == "new")
            #expect(try story.trashed == [])
        }
    }

    @Test func `a folder with excluded items moves only when the user confirms that`() throws {
        try SyncStory.run { story in
            for path in ["trip/scans/passport", "trip/plan", "shared/a"] {
                try await story.put(path, "text")
            }
            _ = try await story.addEditor(of: "shared")
            story.options.excludedPaths = ["trip/scans"]
            await story.sync()
            try story.rename("trip", to: "shared/trip")
            #expect(await story.sync() == ["shared/trip: move-held"])
            #expect(await story.remoteText("trip/scans/passport") == "text")
            #expect(await story.sync(confirms: true) == [])
            #expect(await story.remoteText("shared/trip/scans/passport") == "text")
        }
    }
}
