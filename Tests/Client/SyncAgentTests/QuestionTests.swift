import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import SyncPlan
import TestSupport
import Testing

/// An answer covers one question, and only what that has shown.
struct QuestionTests {
    /// Syncs twelve photos, `trip` with two files, and `club`, which Ben may edit.
    private func run(_ body: @escaping @Sendable (SyncStory) async throws -> Void) throws {
        try SyncStory.run { story in
            for path in ["trip/passport", "trip/plan", "club/a"] + (0..<12).map({ "photos/\($0)" })
            {
                try await story.put(path, path)
            }
            _ = try await story.addEditor(of: "club")
            await story.sync()
            try await body(story)
        }
    }

    @Test func `undoing deletions brings no file into a share`() throws {
        try self.run { story in
            try story.remove("trip/passport")
            try story.rename("trip", to: "club/trip")
            try story.removeFolder("photos")
            await story.sync()
            #expect(await story.sync(restores: true) == ["club/trip: move-held"])
            #expect(try story.read("photos/0") == "photos/0")
            #expect(story.questions.map(\.items) == [["trip/passport"]])
            #expect(await story.remoteText("club/trip/passport") != "trip/passport")
        }
    }

    @Test func `confirming deletions lets through no move, and no later deletion`() throws {
        try self.run { story in
            story.options.excludedPaths = ["trip/passport"]
            for number in 0..<12 { try story.write("\(number)", "\(number)") }
            await story.sync()
            try story.rename("trip", to: "club/trip")
            try story.removeFolder("photos")
            for number in 0..<3 { try story.remove("\(number)") }
            await story.sync()
            try #require(story.questions.map(\.kind) == [.deletions, .move])
            story.questions.removeLast()
            for number in 3..<12 { try story.remove("\(number)") }
            for path in ["club/a", "club/trip/plan"] { try story.remove(path) }
            #expect(await story.sync(confirms: true) == ["club/trip: move-held"])
            #expect(await story.remoteText("photos/0") != "photos/0")
            #expect(await story.remoteText("trip/passport") == "trip/passport")
        }
    }

    @Test(.ci) func `deletions that follow a question are another one`() throws {
        try self.run { story in
            for number in 0..<40 { try story.write("\(number)", "\(number)") }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for number in 0..<40 { try story.remove("\(number)") }
            try await story.wait { agent.status.heldDeletions == 40 }
            let first = agent.status.questions[0].id
            try story.removeFolder("photos")
            try await story.wait { agent.status.questions.map(\.itemCount) == [40, 13] }
            agent.answer(first, .confirm)
            try await story.wait { await story.remoteText("0") != "0" }
            try await story.pause(.seconds(10))
            #expect(agent.status.questions.map(\.items) == [["photos"]])
        }
    }

    @Test(arguments: [false, true])
    func `a folder whose deletion is held lends its shares to no new one`(restores: Bool) throws {
        try self.run { story in
            for folder in ["club", "photos"] { try story.removeFolder(folder) }
            await story.sync()
            let id = try await story.file("club")
            try story.tree.createFolder(Array("club".utf8))
            try story.write("club/diary", "secret")
            await story.sync()
            #expect(await story.remoteText("club/diary") != "secret")
            #expect(await story.sync(confirms: !restores, restores: restores) == [])
            #expect(try await (story.file("club") == id) == restores)
            #expect(await (story.remoteText("club/diary") == "secret") != restores)
        }
    }

    @Test func `nor does it if another user's file brings it back`() throws {
        try self.run { story in
            for folder in ["club", "photos"] { try story.removeFolder(folder) }
            await story.sync()
            try story.tree.createFolder(Array("club".utf8))
            try story.write("club/diary", "secret")
            try await story.put("club/new", "text")
            await story.sync()
            #expect(try story.read("club/new") == "text")
            #expect(await story.remoteText("club/diary") != "secret")
        }
    }

    @Test(arguments: [false, true])
    func `without birth times, hashing neither releases held deletions nor blocks their answer`(
        restores: Bool
    ) throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            for number in 10..<30 { try story.write("\(number)", "\(number)") }
            await story.sync()
            for number in 10..<22 { try story.remove("\(number)") }
            await story.sync()
            for number in 30..<50 { try story.write("\(number)", "\(number)") }
            try await story.pause(.seconds(700))
            await story.sync()
            #expect(story.questions.map(\.itemCount) == [12])
            #expect(
                await story.sync(confirms: !restores, restores: restores, comparesContents: true)
                    == [])
            #expect(await (story.remoteText("10") == "10") == restores)
            #expect(story.questions == [])
        }
    }

    @Test func `a move that adds no readers asks nothing`() throws {
        try self.run { story in
            story.options.excludedPaths = ["trip/passport"]
            await story.sync()
            try story.rename("trip", to: "photos/trip")
            try story.write("photos/trip/plan", "a new plan")
            #expect(await story.sync() == [])
            #expect(await story.remoteText("photos/trip/plan") == "a new plan")
        }
    }
}

extension SyncStory {
    /// Removes a folder that has only files.
    fileprivate func removeFolder(_ path: String) throws {
        for name in try self.listing(path) { try self.remove("\(path)/\(name)") }
        _ = try self.tree.removeFolder(Array(path.utf8))
    }
}
