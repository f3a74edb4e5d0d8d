import Primitives
@_spi(Testing) import SyncPlan
import Testing

struct SyncCoreTests {
    @Test func `an upload waits for a pause, and is committed before it starts`() throws {
        let script = try CoreScript().synced()
        #expect(script.core.progress.state == .upToDate)
        #expect(try script.edit(to: 2) == "scan commit")
        #expect(try script.round(after: .seconds(1)) == "scan commit start")
        try script.crash()
        #expect(script.entry?.sent.count == 1)
    }

    @Test func `after a crash during a download, the folder is scanned before the feed is applied`()
        throws
    {
        let script = try CoreScript()
        #expect(try script.round(SyncRound(feed: script.feed(1))) == "scan commit start")
        try script.crash()
        #expect(script.entry?.incoming?.content == CoreScript.content(1))
        var feed = script.feed(2)
        feed.totals.files += 1
        #expect(try script.round(SyncRound(feed: feed)).hasPrefix("flush scan startOver"))
    }

    @Test func `after a crash during a mass deletion, its paths are flushed in batches`() throws {
        let script = try CoreScript()
        for number in 0..<4_100 {
            script.trees.update(script.trees.create(isFolder: false)) {
                $0.local = TreeNode(Place(.root, "\(number)"), content: CoreScript.content(1))
                $0.synced = $0.local
            }
        }
        let effects = try script.round().split(separator: " ").prefix { $0 != "scan" }
        #expect(effects.split(separator: "flushNow").map(\.count) == [4_096, 4])
    }

    @Test func `a remote deletion is committed before the file is removed`() throws {
        let script = try CoreScript().synced()
        #expect(try script.round(SyncRound(feed: script.feed(nil))) == "scan commit change commit")
    }

    @Test(arguments: [false, true])
    func `a download is installed unless the file was edited meanwhile`(isEdited: Bool) throws {
        let script = try CoreScript().synced()
        try script.round(SyncRound(feed: script.feed(2)))
        if isEdited { try script.edit(to: 3) }
        let effects = try script.finish(.success(.downloaded(hash: [2])))
        #expect(effects == (isEdited ? "scan commit" : "install scan commit"))
    }

    @Test func `an edit during a download is no conflict once the server has gone back`() throws {
        let script = try CoreScript().synced()
        try script.round(SyncRound(feed: script.feed(2)))
        try script.edit(to: 3)
        try script.finish(.success(.downloaded(hash: [2])))
        try script.round(SyncRound(feed: script.feed(1)), after: .seconds(1))
        try script.finish(.success(.hashed(CoreScript.content(3))))
        #expect(script.started.map(\.operation) == [.upload])
    }

    @Test func `a confirmation comes before whatever its round installs or finds`() throws {
        let script = try CoreScript()
        try script.round(SyncRound(feed: script.feed(1)))
        let round = SyncRound(
            requests: UserRequests(uploads: ["b"]),
            jobs: [[(script.started[0], .success(.downloaded(hash: [1])))]])
        #expect(try script.round(round) == "allowUpload install scan commit")
    }

    @Test func `a deletion waits for its grace period, and for a complete scan`() throws {
        let script = try CoreScript().synced()
        try script.edit(to: nil)
        #expect(try script.round(after: .seconds(1)) == "scan commit")
        script.folder.isDirty = true
        #expect(try script.round(after: .seconds(2)) == "scan commit")
        script.folder.isDirty = false
        #expect(try script.round() == "scan commit start")
        #expect(script.started.map(\.operation) == [.delete(.remote)])
    }

    @Test
    func `a deletion in a share waits for quiet, and for the drive that the file has moved to`()
        throws
    {
        let script = try CoreScript(.init(isInGroup: true, isShare: true)).synced()
        try script.edit(to: nil)
        #expect(try script.round(after: .seconds(9)) == "scan commit")
        script.unsent = nil
        #expect(try script.round(after: .seconds(1)) == "scan askGroup commit")
        script.unsent = [[CoreScript.content(1)]]
        #expect(try script.round(after: .seconds(1)) == "scan askGroup commit")
        script.unsent = [[]]
        #expect(try script.round(after: .seconds(1)) == "scan askGroup commit start")
    }

    @Test func `an upload is canceled when its file is deleted`() throws {
        let script = try CoreScript().synced()
        try script.edit(to: 2)
        try script.round(after: .seconds(1))
        #expect(try script.edit(to: nil) == "scan cancel commit")
    }

    @Test func `a failed transfer is reported, and retried after a delay`() throws {
        let script = try CoreScript()
        try script.round(SyncRound(feed: script.feed(1)))
        #expect(try script.finish(.failure(.diskFull)) == "scan commit")
        #expect(script.core.progress.state == .incomplete)
        #expect(try script.round(after: .seconds(1)) == "scan commit start")
    }

    @Test(arguments: [false, true])
    func `a shorter file is an edit, except in a copy of the folder`(isCopy: Bool) throws {
        let script = try CoreScript().synced()
        let stamp = LocalStamp(inode: 8, created: 2, modified: 0, changed: 2)
        let item = LocalItem(stamp: stamp, content: Content(hash: nil, sizeBytes: 0))
        script.observations = [
            .opened(identity: 1, randomNumber: { 10 }),
            .opened(identity: isCopy ? 2 : 1, randomNumber: { 20 }),
            .found(item, at: Place(.root, "a"), as: script.entry),
        ]
        try script.round()
        try script.round(after: .seconds(1))
        try script.finish(.success(.hashed(Content(hash: [0], sizeBytes: 0))))
        #expect(script.entry?.synced?.content?.hash == (isCopy ? nil : [1]))
        #expect(script.trees.position.writer == (isCopy ? 20 : 10))
        #expect(!script.core.isCopy)
    }

    @Test(arguments: [false, true])
    func `different content is an edit, with a stored notice if nothing showed a write`(
        wasWritten: Bool
    ) throws {
        let script = try CoreScript().synced()
        let stamp = LocalStamp(inode: 7, created: 1, modified: 0, changed: 2)
        let item = LocalItem(
            stamp: stamp, content: Content(hash: nil, sizeBytes: 1), wasWritten: wasWritten)
        script.observations = [.found(item, at: Place(.root, "a"), as: script.entry)]
        try script.round()
        try script.round(after: .seconds(1))
        try script.finish(.success(.hashed(CoreScript.content(2))))
        #expect(script.started.map(\.operation) == [.upload])
        try script.crash()
        #expect(script.trees.agenda.hiddenChanges.map(\.path) == (wasWritten ? [] : ["a"]))
        try script.round(SyncRound(requests: UserRequests(dismisses: true)))
        #expect(script.trees.agenda.hiddenChanges.isEmpty)
    }

    @Test func `a revocation is committed before any file is removed`() throws {
        #expect(try CoreScript().synced().run(.revoked) == "scan commitRevocation clearFolder")
    }
}
