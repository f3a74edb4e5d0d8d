import APITesting
import Formats
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Testing
import Workloads

/// Passes of the change feed that another user prolongs.
struct LongPassTests {
    @Test func `a file is sent during a long pass, and its second edit afterwards`() throws {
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

    @Test func `a new agent syncs both ways while an editor keeps moving folders in`() throws {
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

    @Test func `a snapshot is one user's, outlasts another's flood, and ends with access`() throws {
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
            try await story.pause(.seconds(65))
            #expect(try await story.send("GET", old, as: ben).text.contains("later"))

            let last = try await open()
            try await story.send("DELETE", folder + "/grants/ben")
            let refused = await ben.send("GET", "/v1/" + last, through: ben.cluster.machines[0])
            #expect(refused?.text.contains("no-such-file") == true)
        }
    }
}
