import Catalog
import NextcloudAPI
import Testing

/// The drive has the file `/folder/inner/file`. A client's run begins at change 10.
@Suite struct SyncStateCacheTests {
    private typealias State = SyncStateCache.State

    private static func folder(_ number: UInt64, revision: UInt64 = 1, change: UInt64) -> State {
        State(
            ItemNumber(rawValue: number), revision: VersionID(rawValue: revision),
            change: VersionID(rawValue: change), isFolder: true)
    }

    private static func file(revision: UInt64) -> State {
        let revision = VersionID(rawValue: revision)
        return State(ItemNumber(rawValue: 4), revision: revision, change: revision, isFolder: false)
    }

    private let seen = SyncStateCache()
    private let device: SyncStateCache.Device
    private let root = Self.folder(1, change: 10)
    private let outer = Self.folder(2, change: 9)
    private let inner = Self.folder(3, change: 9)

    init() throws {
        self.device = SyncStateCache.Device(
            named: "laptop".utf8, in: try #require(BucketName("ada")))
    }

    private func list(_ folders: State...) {
        for folder in folders { self.seen.noteListing(of: folder, by: self.device) }
    }

    private func transfer(_ file: State) {
        let ancestors = [self.root, self.outer, self.inner, file].map(\.number)
        self.seen.noteCopy(of: file, at: ancestors, on: self.device)
    }

    /// Whether deleting the first item, which is in the root, takes the last one. Each is in the
    /// one before it.
    private func takesLast(_ items: State...) -> Bool? {
        var verdict = self.seen.verdict(
            on: items[0], at: [self.root.number, items[0].number], for: self.device)
        for item in items.dropFirst() {
            guard case .folderSeen(let evidence) = verdict else { break }
            verdict = self.seen.verdict(on: item, from: evidence)
        }
        return verdict.map { $0 != .unseen }
    }

    @Test func `an edge that has listed nothing for the device gives no verdict`() throws {
        let other = SyncStateCache.Device(
            named: "desktop".utf8, in: try #require(BucketName("ada")))
        self.seen.noteListing(of: self.root, by: other)
        #expect(self.takesLast(self.outer) == nil)
    }

    @Test func `a folder's listing proves nothing of files in a folder that moves into it`() {
        // The file changes at 11. The client lists `outer` at 12, and then moves `inner` into it.
        self.list(self.root, Self.folder(2, change: 12))
        let file = Self.file(revision: 11)
        let ancestors = [self.root, self.outer, self.inner, file].map(\.number)
        #expect(self.seen.verdict(on: file, at: ancestors, for: self.device) == .unseen)
    }

    @Test func `each run with a refusal gives the folders above it a new ETag`() {
        let tags = [false, true, false, true].map { isRefused in
            self.list(self.root, self.outer)
            if isRefused { self.seen.noteRefusal(below: [self.outer.number], on: self.device) }
            return self.seen.etag("2-9", of: self.outer.number, for: self.device)
        }
        #expect(tags == ["2-9", "2-9-r4", "2-9-r4", "2-9-r8"])
    }

    @Test func `a refusal doesn't change the ETags of other folders or devices`() throws {
        let other = SyncStateCache.Device(
            named: "desktop".utf8, in: try #require(BucketName("ada")))
        self.seen.noteRefusal(below: [self.outer.number], on: self.device)
        #expect(self.seen.etag("2-9", of: self.outer.number, for: other) == "2-9")
        #expect(self.seen.etag("3-9", of: self.inner.number, for: self.device) == "3-9")
    }

    @Test(arguments: [(10, true), (11, false)])
    func `a client can delete a file as it was listed`(revision: UInt64, isTaken: Bool) {
        self.list(self.root)
        #expect(self.takesLast(Self.file(revision: revision)) == isTaken)
    }

    @Test(arguments: [(9, true), (11, false)])
    func `a folder that the client did not list is seen up to the start of the run`(
        revision: UInt64, isTaken: Bool
    ) {
        self.list(self.root)
        let (outer, inner) = (Self.folder(2, change: 11), Self.folder(3, change: 11))
        #expect(self.takesLast(outer, inner, Self.file(revision: revision)) == isTaken)
    }

    @Test func `the client compares the files directly in the folder that it deletes`() {
        self.list(self.root, self.outer)
        #expect(self.takesLast(self.outer, Self.file(revision: 9)) == true)
    }

    @Test func `a file further down is unseen although the client has listed it`() {
        self.list(self.root, self.outer, self.inner)
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == false)
    }

    @Test func `an edge that has forgotten a part of the run gives no verdict`() throws {
        let other = SyncStateCache.Device(
            named: "desktop".utf8, in: try #require(BucketName("ada")))
        self.list(self.root, self.outer, self.inner)
        for number in UInt64(100)..<40_000 {
            self.seen.noteListing(of: Self.folder(number, change: 1), by: other)
            // The client continues in its root folder.
            _ = self.seen.isListed([self.root.number], by: self.device)
        }
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == nil)
    }

    @Test func `the listings of an earlier run don't count`() {
        self.list(self.root, self.outer, self.inner, self.root)
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == true)
    }

    @Test(arguments: [(8, true), (9, false)])
    func `a file is seen as it was transferred`(revision: UInt64, isTaken: Bool) {
        self.list(self.root, self.outer, self.inner)
        self.transfer(Self.file(revision: 8))
        self.list(self.root, self.outer, self.inner)
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: revision)) == isTaken)
    }

    @Test func `an upload shows that the device has the older files beside it`() {
        self.list(self.root)
        let sent = VersionID(rawValue: 11)
        self.transfer(State(ItemNumber(rawValue: 5), revision: sent, change: sent, isFolder: false))
        let (outer, inner) = (Self.folder(2, change: 11), Self.folder(3, change: 11))
        self.list(Self.folder(1, change: 11), outer, inner)
        #expect(self.takesLast(outer, inner, Self.file(revision: 9)) == true)
    }

    @Test func `a folder that has moved in since is unseen, with its old files`() {
        self.list(self.root)
        let moved = Self.folder(3, revision: 11, change: 11)
        #expect(self.takesLast(Self.folder(2, change: 11), moved, Self.file(revision: 9)) == false)
    }

    @Test func `a folder that the client moves brings no files that the device never had`() {
        self.list(self.root, self.inner)
        let moved = Self.folder(3, revision: 11, change: 11)
        self.seen.noteCopy(
            of: moved, at: [self.root, self.outer, moved].map(\.number), on: self.device)
        #expect(self.takesLast(Self.folder(2, change: 11), moved, Self.file(revision: 9)) == false)
    }
}
