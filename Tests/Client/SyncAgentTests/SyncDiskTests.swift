import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent
import TestSupport
import Testing

/// Mounts, subvolumes, and inode numbers that change.
struct SyncDiskTests {
    @Test func `an unmount at any step of a start leaves the mount point empty`() throws {
        try SyncStory.run { story in
            let root = try story.laptop.openFolder("/")
            let (folder, away) = (Array("synced".utf8), Array("away".utf8))
            try root.createFolder(away)
            for step in 1...20 {
                var calls = 0
                story.laptop.disk.beforeFolderCall = {
                    calls += 1
                    if calls == step { #expect((try? root.exchange(folder, away)) == true) }
                }
                await story.sync()
                try #require(try story.listing("") == [])
                try #require(try root.exchange(folder, away))
            }
        }
    }

    @Test func `new inode numbers undo no deletion or move on the server`() throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            for path in ["deleted/inner/a", "old/b"] { try await story.put(path, "text") }
            await story.sync()
            try await story.send("DELETE", story.file("deleted"))
            try await story.move("old", to: "new")
            story.laptop.disk.folderConditions.inodeOffset = 1
            #expect(await story.sync() == [])
            #expect(try story.listing("") == [".holdfast", "new"])
            #expect(try story.trashed == ["deleted/inner/a: text"])
        }
    }

    @Test func `a link that has got a deleted file's inode isn't taken for it`() throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            story.laptop.disk.folderConditions.reusesInodes = true
            for path in ["a/file", "b/other"] { try await story.put(path, "text") }
            await story.sync()
            let (file, link) = (Array("a/file".utf8), Array("b/link".utf8))
            let old = try #require(try story.tree.status(file))
            try story.remove("a/file")
            try story.tree.createLink(link, to: Array("else".utf8))
            try story.tree.setModified(link, nanoseconds: old.modifiedNanoseconds)
            try #require(try story.tree.status(link)?.identity == old.identity)
            await story.sync()
            #expect(try story.listing("a") == [])
        }
    }

    @Test(arguments: [false, true])
    func `an edit that keeps the size and time survives a remote change`(isDeleted: Bool) throws {
        try SyncStory.run { story in
            try await story.put("file", "old")
            await story.sync()
            try await story.put("file", "theirs")
            if isDeleted { try await story.send("DELETE", story.file("file")) }
            let path = Array("file".utf8)
            let time = try #require(try story.tree.status(path)).modifiedNanoseconds
            let before = try? story.listing(".holdfast/trash")
            // The trash gets its record after the last look at the file's stamp.
            story.laptop.disk.beforeFolderCall = {
                guard (try? story.listing(".holdfast/trash")) != before else { return }
                story.laptop.disk.beforeFolderCall = {}
                #expect(throws: Never.self) {
                    try story.write("file", "new")
                    try story.tree.setModified(path, nanoseconds: time)
                }
            }
            #expect(await story.sync() == [])
            let texts = try story.listing("").dropFirst().map(story.read).sorted()
            #expect(texts == (isDeleted ? ["new"] : ["new", "theirs"]))
        }
    }

    @Test func `a crash during a folder's move brings back nothing that was deleted in it`() throws
    {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            for path in ["a/trip/passport", "shared/x"] { try await story.put(path, "text") }
            await story.sync()
            try await story.send("DELETE", story.file("a/trip/passport"))
            try await story.move("a/trip", to: "shared/trip")
            // After a remount, the file must be hashed first, so the folder's move overtakes it.
            story.laptop.disk.folderConditions.inodeOffset = 100
            story.laptop.disk.beforeFolderCall = {
                guard (try? story.listing("shared/trip")) == ["passport"] else { return }
                story.laptop.disk.beforeFolderCall = {}
                story.laptop.crash()
            }
            try #require(await story.sync() == nil)
            story.laptop.restart()
            #expect(await story.sync() == [])
            #expect(try story.listing("shared/trip") == [])
        }
    }

    @Test(arguments: [false, true])
    func `renaming a folder doesn't make an edit in it look like corruption`(hasBirthTimes: Bool)
        throws
    {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = hasBirthTimes
            try await story.put("a/vault", "old")
            for _ in 0..<2 { await story.sync() }
            let path = Array("a/vault".utf8)
            let time = try #require(try story.tree.status(path)).modifiedNanoseconds
            try await story.pause(.seconds(1))
            try story.write("a/vault", "new")
            try story.tree.setModified(path, nanoseconds: time)
            try story.rename("a", to: "b")
            #expect(await story.sync()?.count == (hasBirthTimes ? 1 : 0))
            #expect(await story.remoteText("b/vault") == "new")
            #expect(try story.listing("").dropFirst() == ["b"])
        }
    }

    @Test func `new inode numbers of identical files cause no conflict`() throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            for path in ["a", "b"] { try await story.put(path, "same") }
            await story.sync()
            story.laptop.disk.folderConditions.inodeOffset = 100
            try story.write("a", "ours")
            try await story.put("b", "theirs")
            #expect(await story.sync() == [])
            #expect(try story.listing("").dropFirst().map(story.read) == ["ours", "theirs"])
        }
    }

    @Test func `a moved file that gets another's inode number doesn't bring that back`() throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.hasBirthTimes = false
            story.laptop.disk.folderConditions.inodeOffset = 100
            for path in ["a/x", "a/y"] { try await story.put(path, path) }
            await story.sync()
            let inodes = try ["a/x", "a/y"].map { Array($0.utf8) }.map { path in
                try story.tree.setModified(path, nanoseconds: 1_000_000_000)
                return try #require(try story.tree.status(path)).identity.inode
            }
            for _ in 0..<2 { await story.sync() }
            for name in ["x", "y"] { try story.rename("a/" + name, to: name) }
            story.laptop.disk.folderConditions.inodeOffset = 100 + inodes[0] - inodes[1]
            for _ in 0..<2 { #expect(await story.sync() == []) }
            #expect(try story.listing("a") == [])
            for name in ["x", "y"] { #expect(await story.remoteText(name) == "a/" + name) }
        }
    }

    @Test func `a write by another machine to a network disk is found within a minute`() throws {
        try SyncStory.run { story in
            story.laptop.disk.folderConditions.isRemote = true
            story.laptop.disk.folderConditions.eventLossProbability = 1
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            try story.write("file", "text")
            try await story.pause(.seconds(60))
            #expect(await story.remoteText("file") == "text")
        }
    }

    @Test func `a verification keeps a corrupted file from replacing anything`() throws {
        try SyncStory.run { story in
            try await story.put("file", "good")
            await story.sync()
            story.laptop.disk.flipBits(1, in: "/synced/file", at: 0)
            #expect(await story.sync(comparesContents: true) == ["file: hidden-change"])
            #expect(await story.remoteText("file") == "good")
            #expect(try story.listing("").dropFirst().map(story.read).sorted() == ["food", "good"])
        }
    }

    @Test(arguments: ["new", "club/file"])
    func `a tagger's edit is one although it keeps the time and renames the file`(path: String)
        throws
    {
        try SyncStory.run { story in
            for path in ["file", "club/other"] { try await story.put(path, "old") }
            _ = try await story.addEditor(of: "club")
            await story.sync()
            let id = try await story.file("file")
            let time = try #require(try story.tree.status(Array("file".utf8))).modifiedNanoseconds
            try story.write("file", "new")
            try story.tree.setModified(Array("file".utf8), nanoseconds: time)
            try story.rename("file", to: path)
            for _ in 0..<2 { #expect(await story.sync() == ["\(path): hidden-edit"]) }
            #expect(await story.remoteText(path) == "new")
            #expect(try await story.file(path) == id)
        }
    }

    @Test func `a write that only the change time shows is an edit`() throws {
        try SyncStory.run { story in
            try await story.put("vault", "old")
            await story.sync()
            let path = Array("vault".utf8)
            let time = try #require(try story.tree.status(path)).modifiedNanoseconds
            try story.write("vault", "new")
            try story.tree.setModified(path, nanoseconds: time)
            #expect(await story.sync(comparesContents: true) == ["vault: hidden-edit"])
            #expect(await story.remoteText("vault") == "new")
        }
    }

    @Test func `a download waits rather than take the disk's last space`() throws {
        try SyncStory.run { story in
            await story.sync()
            try await story.put("file", "text")
            let disk = story.laptop.disk
            disk.capacityBytes = disk.usedBytes + (3 << 20)
            #expect(await story.sync() == ["file: disk-full"])
            disk.capacityBytes = .max
            #expect(await story.sync() == [])
        }
    }

    @Test func `a folder that moves into a subvolume loses no edit`() throws {
        try SyncStory.run { story in
            for path in ["sub/x", "a/b/same", "a/edited"] { try await story.put(path, "old") }
            try await story.syncWithSubvolume()
            try story.write("a/edited", "new")
            try await story.move("a", to: "sub/a")
            #expect(await story.sync() == [])
            #expect(try story.read("sub/a/b/same") == "old")
            let texts = await [story.remoteText("a/edited"), story.remoteText("sub/a/edited")]
            #expect(texts.contains("new"))
            #expect(try story.tree.status(Array("a/b".utf8)) == nil)
        }
    }

    @Test(.full)
    func `a power cut at any step of a replacement in a subvolume leaves nothing behind`()
        throws
    {
        try SyncStory.run { story in
            try await story.put("sub/file", "0")
            try await story.syncWithSubvolume()
            for step in 1... {
                try await story.put("sub/file", "\(step)")
                var calls = 0
                story.laptop.disk.beforeFolderCall = {
                    guard calls > 0 || (try? story.listing("sub")) != ["file"] else { return }
                    calls += 1
                    if calls == step { story.laptop.powerCut() }
                }
                await story.sync()
                story.laptop.disk.beforeFolderCall = {}
                guard calls >= step else { return #expect(step > 20) }
                story.laptop.restart()
                #expect(await story.sync() == [])
                try #require(try story.listing("sub") == ["file"])
                #expect(try story.read("sub/file") == "\(step)")
                #expect(try story.trashed == ["sub/file: \(step - 1)"])
                for item in try story.trash.oldestFirst { try story.trash.remove(item.id) }
            }
        }
    }
}

extension SyncStory {
    func listing(_ folder: String) throws -> [String] {
        try self.tree.list(Array(folder.utf8)).map { String(decoding: $0.name, as: UTF8.self) }
    }

    fileprivate func syncWithSubvolume() async throws {
        let path = Array("sub".utf8)
        try self.tree.createFolder(path)
        self.laptop.disk.folderConditions.subvolume = try self.tree.status(path)?.identity.inode
        #expect(await self.sync() == [])
    }
}
