import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import Synchronization
import TestSupport
import Testing

/// Files that programs write while the agent reads them.
struct BusyFileTests {
    @Test(.full, arguments: [0, 300_000])
    func `an open log is sent and listed, even if it grows at every call`(sizeBytes: Int) throws {
        try SyncStory.run { story in
            try story.write("log", String(repeating: "x", count: sizeBytes))
            let log = try story.tree.open(Array("log".utf8), .update)
            let append: @Sendable () -> Void = {
                #expect(throws: Never.self) { try log.write([65, 10], at: log.sizeBytes()) }
            }
            story.laptop.disk.beforeFolderCall = append
            let agent = story.startAgent()
            var sent: [String] = []
            for _ in 0..<2 {
                try await story.wait {
                    append()
                    guard let text = await story.remoteText("log"), text.hasSuffix("A\n"),
                        text != sent.last
                    else { return false }
                    sent.append(text)
                    return true
                }
            }
            try await story.wait { agent.status.problems.map(\.code) == ["busy"] }
            story.laptop.disk.beforeFolderCall = {}
            try await story.wait { agent.status.state == .upToDate }
            let text = try story.read("log")
            #expect(await story.remoteText("log") == text)
            #expect(sent.allSatisfy { text.hasPrefix($0) })
            log.close()
        }
    }

    @Test func `a hundred saves make few versions, and the last one arrives`() throws {
        try SyncStory.run { story in
            let uploads = Mutex(0)
            story.options.log = { if case .uploaded = $0 { uploads.withLock { $0 += 1 } } }
            let agent = story.startAgent()
            for number in 100..<200 {
                try story.write("notes", "\(number)")
                try await story.pause(.milliseconds(200))
            }
            try await story.wait { agent.status.state == .upToDate }
            #expect(await story.remoteText("notes") == "199")
            let count = uploads.withLock { $0 }
            #expect((6...8).contains(count))
        }
    }

    @Test func `an open file that is changed in place is listed until it is closed`() throws {
        try SyncStory.run { story in
            try await story.put("table", "aa")
            await story.sync()
            let file = try story.tree.open(Array("table".utf8), .update)
            let agent = story.startAgent()
            for _ in 0..<30 {
                try file.write(Array("b".utf8), at: 0)
                try await story.pause(.seconds(1))
            }
            #expect(agent.status.problems.map(\.path) == ["table"])
            #expect(await story.remoteText("table") == "aa")
            try file.write(Array("b".utf8), at: 1)
            file.close()
            try await story.wait { await story.remoteText("table") == "bb" }
        }
    }

    @Test func `a file manager's file on the server doesn't bring a deleted folder back`() throws {
        try SyncStory.run { story in
            try await story.put("photos/.DS_Store", "view")
            await story.sync()
            #expect(try story.tree.removeFolder(Array("photos".utf8)))
            #expect(await story.sync() == [])
            #expect(try story.tree.status(Array("photos".utf8)) == nil)
        }
    }
}
