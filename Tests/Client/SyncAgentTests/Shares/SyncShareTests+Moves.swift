import APITesting
import Formats
import IORuntime
import SimulatedRuntime
import SyncAgent
import TestSupport
import Testing

extension SyncShareTests {
    @Test(.ci, arguments: [false, true])
    func `a file that moves out and back survives another device's move`(restarts: Bool) throws {
        try self.run { story, owner in
            let (inside, outside) = (Array("\(Self.share)/a".utf8), Array("a".utf8))
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.tree.rename(inside, to: outside)
            try await story.wait { await story.remoteText("a") == "a" }
            if restarts { story.laptop.crash() }
            try story.tree.rename(outside, to: inside)
            // The other device finds its copy in Ada's drive already, and deletes the source.
            let file = try await owner.send("GET", "files?path=ben/Plans/a")
            try await owner.send("DELETE", "files/" + #require(file.document?["id"]?.text))
            if restarts {
                story.laptop.restart()
                _ = story.startAgent()
            }
            try await story.pause(.seconds(30))
            #expect(try await owner.isUntouched())
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a folder that moves out and back between scans keeps its files`(isContinuous: Bool) throws
    {
        try self.run { story, owner in
            let (inside, outside) = (Array("\(Self.share)/sub".utf8), Array("sub".utf8))
            await story.sync()
            try story.tree.rename(inside, to: outside)
            story.options.includesShares = false
            await story.sync()
            try #require(await story.remoteText("sub/b") == "sub/b")
            story.options.includesShares = true
            try story.tree.rename(outside, to: inside)
            let folder = try await owner.send("GET", "files?path=ben/Plans/sub")
            try await owner.send("DELETE", "files/" + #require(folder.document?["id"]?.text))
            if isContinuous { _ = story.startAgent() } else { await story.sync() }
            try await story.pause(.seconds(30))
            let names = try await owner.names()
            #expect(names == [["a", "b", "sub"], []])
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a folder that moves out and back keeps its files while the share can't sync`(
        isReplaced: Bool
    ) throws {
        try self.run { story, owner in
            let (inside, outside) = (Array("\(Self.share)/sub".utf8), Array("sub".utf8))
            await story.sync()
            try story.tree.rename(inside, to: outside)
            story.options.includesShares = false
            await story.sync()
            story.options.includesShares = true
            try story.tree.rename(outside, to: inside)
            // A file in place of its state keeps the share's agent from starting.
            let state = "\(Self.share)/.holdfast"
            try story.rename(state, to: ".holdfast/aside")
            try story.write(state, "")
            let agent = story.startAgent()
            if isReplaced {
                try await owner.send("PUT", "content/ben/Plans/sub/b", "other")
            } else {
                let folder = try await owner.send("GET", "files?path=ben/Plans/sub")
                try await owner.send("DELETE", "files/" + #require(folder.document?["id"]?.text))
            }
            try await story.pause(.seconds(700))
            try story.remove(state)
            try story.rename(".holdfast/aside", to: state)
            try await story.pause(.seconds(200))
            #expect(agent.status.problems == [])
            let folder = "\(Self.share)/sub"
            #expect(
                try story.listing(folder).map { try story.read("\(folder)/\($0)") }.contains(
                    "sub/b"))
        }
    }

    @Test(arguments: [false, true])
    func `a change in a share that is inside another share is no move`(deletes: Bool) throws {
        try self.run { story, owner in
            let inner = try await owner.send("GET", "files?path=ben/Plans/sub")
            try await Owner(story: story, ben: owner.ben, id: #require(inner.document?["id"]?.text))
                .grant("editor")
            let agent = story.startAgent()
            try await story.wait {
                agent.status.state == .upToDate && (try? story.read("sub (ben)/b")) != nil
            }
            if deletes {
                try story.remove("sub (ben)/b")
            } else {
                try story.write("sub (ben)/b", "a new text")
            }
            try await story.pause(.seconds(60))
            #expect(try story.listing("\(Self.share)/sub") == (deletes ? [] : ["b"]))
        }
    }

    @Test func `a moved file survives another device's move back`() throws {
        try self.run { story, owner in
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.tree.rename(Array("\(Self.share)/a".utf8), to: Array("a".utf8))
            try await story.pause(.seconds(3))
            try await story.send("DELETE", story.file("a"))
            try await story.pause(.seconds(30))
            #expect(try await owner.names() == [["b", "sub"], ["a"]])
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a file can be deleted once its move is complete`(isContinuous: Bool) throws {
        try self.run { story, owner in
            await story.sync()
            try story.tree.rename(Array("\(Self.share)/a".utf8), to: Array("a".utf8))
            if isContinuous { _ = story.startAgent() } else { #expect(await story.sync() == []) }
            try await story.pause(.seconds(20))
            try await story.send("DELETE", story.file("a"))
            if !isContinuous { #expect(await story.sync() == []) }
            try await story.pause(.seconds(20))
            #expect(try await owner.names() == [["b", "sub"], []] && story.top == [Self.share])
        }
    }
}
