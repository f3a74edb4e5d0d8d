import IORuntime
import SimulatedRuntime
import SyncAgent
import Synchronization
import TestSupport
import Testing

/// Clones and crashes, which must not cause conflicts.
@Suite(.short) struct SyncConflictTests {
    @Test func `a clone and its original stop fencing each other`() throws {
        try SyncStory.run { story in
            let notices = Mutex<[String]>([])
            story.options.hostName = "pc"
            story.options.log = { event in
                if case .notice(let text) = event { notices.withLock { $0.append(text) } }
            }
            await story.sync()
            let devices = [story, try story.clone()]
            for agent in devices.map({ $0.startAgent() }) {
                try await story.wait { agent.status.state == .upToDate }
            }
            for round in 0..<6 {
                try devices[round % 2].write("plan", "\(round)")
                try await story.wait { await story.remoteText("plan") == "\(round)" }
                try await story.wait { (try? devices[1 - round % 2].read("plan")) == "\(round)" }
            }
            // Each refusal that the other one causes is a notice.
            let seen = notices.withLock { $0 }
            try #require(seen.count == 1)
            let name = try #require(seen[0].split(separator: " ").last)

            for device in devices {
                device.laptop.crash()
                device.laptop.restart()
            }
            for device in devices {
                try device.write("plan", device.laptop.name)
                try await story.pause(.seconds(1))
                try await story.put("plan", "later than \(device.laptop.name)")
                #expect(await device.sync() == [])
            }
            let authors = try devices[1].names.dropFirst().map { $0.split(separator: ", ")[1] }
            #expect(authors.sorted() == ["ada on pc", "ada on \(name)"])
        }
    }

    @Test func `a copy of a remote edit names the device that kept it`() throws {
        try SyncStory.run { story in
            story.options.hostName = "pc"
            try await story.put("plan", "first")
            await story.sync()
            try await story.put("plan", "earlier")
            try await story.pause(.seconds(1))
            try story.write("plan", "later")
            await story.sync()
            #expect(
                try story.names == ["plan", "plan (conflict, ada, kept by pc, 2026-01-01 0000)"])
        }
    }

    @Test(arguments: ["earlier", "later", "folder"])
    func `a copy that leaves a git repository is private`(theirs: String) throws {
        try SyncStory.run { story in
            try await story.put(theirs == "folder" ? ".git/config/a" : ".git/config", "earlier")
            try await story.pause(.seconds(1))
            try story.tree.createFolder(Array(".git".utf8))
            try story.write(".git/config", "mine")
            try await story.pause(.seconds(1))
            if theirs == "later" { try await story.put(".git/config", "later") }
            #expect(await story.sync() == [])
            let copies = try story.tree.list([]).filter { $0.status.kind == .file }
            #expect(copies.map(\.status.isOwnerOnly) == [true])
        }
    }

    @Test func `an unsent edit that was cloned is no conflict`() throws {
        try SyncStory.run { story in
            try story.write("plan", "1")
            await story.sync()
            try story.write("plan", "2")
            let clone = try story.clone()
            await story.sync()
            try story.write("plan", "3")
            await story.sync()
            #expect(await clone.sync() == [])
            #expect(try clone.names == ["plan"] && clone.read("plan") == "3")
        }
    }

    @Test(.ci, arguments: ["edited", "deleted", "moved", "replaced"])
    func `a download that a crash kept from being recorded is not an edit`(last: String) throws {
        try SyncStory.run { story in
            try await story.put("edited", "1")
            await story.sync()
            for name in ["edited", "deleted", "moved", "replaced"] {
                try await story.put(name, "2")
            }
            story.options.log = { if $0 == .downloaded(last) { story.laptop.crash() } }
            try #require(await story.sync() == nil)
            story.options.log = { _ in }
            story.laptop.restart()

            try await story.put("edited", "3")
            try await story.send("DELETE", story.file("edited") + "/versions")
            for name in ["deleted", "replaced"] { try await story.send("DELETE", story.file(name)) }
            try await story.put("replaced/inner", "3")
            try await story.move("moved", to: "target")
            #expect(await story.sync() == [])
            #expect(try story.names == ["edited", "replaced", "target"])
            #expect(try story.read("edited") == "3")
        }
    }
}

extension SyncStory {
    fileprivate var names: [String] {
        get throws {
            try self.tree.list([]).map { String(decoding: $0.name, as: UTF8.self) }
                .filter { $0 != ".holdfast" }.sorted()
        }
    }
}
