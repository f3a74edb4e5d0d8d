import Catalog
import ClusterClient
import IORuntime
import MetaNode
import NextcloudAPI
import Primitives
import Testing
import Wire

/// A leader's `SyncNoteTable`, and the verdicts that follow from it.
///
/// The drive has the file `/outer/inner/file`. A client's run begins at change 10.
@Suite final class SyncEvidenceTests {
    private typealias State = ItemState

    private static func folder(_ number: UInt64, revision: UInt64 = 1, change: UInt64) -> State {
        State(
            ItemNumber(rawValue: number), revision: VersionID(position: revision),
            change: VersionID(position: change), isFolder: true)
    }

    private static func file(revision: UInt64) -> State {
        let revision = VersionID(position: revision)
        return State(ItemNumber(rawValue: 4), revision: revision, change: revision, isFolder: false)
    }

    private var table = SyncNoteTables(term: Term(1))
    private var epoch = Epoch(1)
    private var device: UInt64 = 1
    private var user = Tenant.user("ada")
    private let now = Instant(nanoseconds: 0)
    private var drive: BucketName
    private let root = SyncEvidenceTests.folder(1, change: 10)
    private let outer = SyncEvidenceTests.folder(2, change: 9)
    private let inner = SyncEvidenceTests.folder(3, change: 9)

    init() throws { self.drive = try #require(BucketName("ada")) }

    @discardableResult
    private func send(
        _ notes: SyncNote..., reading items: [State] = [], below ancestors: [State] = []
    ) -> SyncNotesPage {
        let request = SyncNotesRequest(
            notes, reading: items.map(\.number), below: ancestors.map(\.number), in: self.drive,
            of: self.device)
        return self.table.answer(request, of: self.user, in: self.epoch, at: self.now)
    }

    /// Notes the listing of a folder, and returns the note that would start a run there.
    private func beginListing(_ folder: State) -> SyncNote {
        let page = self.send(.listed(folder, ancestors: [self.root.number, folder.number]))
        return .runStarted(SyncRun(start: page.position, change: folder.change), at: folder.number)
    }

    private func list(_ folders: State...) {
        for folder in folders {
            let start = self.beginListing(folder)
            if folder.number == .root { self.send(start) }
        }
    }

    private func transfer(_ file: State) {
        let ancestors = [self.root, self.outer, self.inner, file].map(\.number)
        self.send(.transferred(file, ancestors: ancestors))
    }

    /// Returns the verdict on deleting the last item of a path, or `nil` without a run.
    private func verdict(onLastOf path: [State]) -> SyncEvidence.Verdict? {
        let page = self.send(reading: Array(path.suffix(2)), below: path)
        return page.run.map {
            SyncEvidence($0, page.items).verdict(on: path[path.count - 1], page.items[1])
        }
    }

    /// Whether deleting the first item, which is in the root, takes the last one. Each is in the
    /// one before it.
    private func takesLast(_ items: State...) -> Bool? {
        var verdict = self.verdict(onLastOf: [self.root, items[0]])
        for item in items.dropFirst() {
            guard case .folderSeen(let evidence) = verdict else { break }
            verdict = evidence.verdict(
                on: item, self.send(reading: [item], below: [self.root]).items[0])
        }
        return verdict.map { $0 != .unseen }
    }

    // MARK: Runs

    @Test func `a device has no run because another has one`() {
        self.list(self.root)
        self.device = 2
        #expect(self.takesLast(self.outer) == nil)
    }

    @Test func `listing a folder below the sync root starts no run`() {
        self.list(self.outer, self.inner)
        #expect(self.verdict(onLastOf: [self.root, self.outer, self.inner]) == nil)
    }

    @Test func `a run ends when the drive's slot moves away and back`() {
        self.list(self.root)
        self.epoch = Epoch(3)
        #expect(self.takesLast(self.outer) == nil)
    }

    @Test(arguments: [false, true])
    func `a start that arrives in a later term or epoch is ignored`(isNewTerm: Bool) {
        let start = self.beginListing(self.root)
        if isNewTerm { self.table = SyncNoteTables(term: Term(3)) } else { self.epoch = Epoch(3) }
        self.send(start)
        #expect(self.takesLast(self.outer) == nil)
    }

    @Test func `a delayed or repeated start doesn't discard the listings of a run`() {
        let (delayed, start) = (self.beginListing(self.root), self.beginListing(self.root))
        self.send(start)
        self.list(self.outer, self.inner)
        self.send(delayed, start)
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == false)
    }

    @Test func `a delayed transfer doesn't vouch for a folder that the next run lists`() {
        self.list(self.root)
        let old = VersionID(position: 1)
        self.transfer(State(ItemNumber(rawValue: 5), revision: old, change: old, isFolder: false))
        self.list(self.outer, self.inner)
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == false)
    }

    @Test func `a run ends when one of its listings is evicted`() {
        self.list(self.root, self.outer, self.inner)
        for number in 0..<UInt64(2 * SyncNoteTable.generationCount) {
            self.list(Self.folder(100 + number, change: 1))
            // This keeps the root's entry in the table.
            if number % 1_000 == 0 { _ = self.beginListing(self.root) }
        }
        #expect(self.takesLast(self.outer, self.inner, Self.file(revision: 9)) == nil)
    }

    @Test func `listings in another drive don't end a run`() throws {
        self.send(self.beginListing(self.root))
        let own = self.drive
        self.drive = try #require(BucketName("eve"))
        for number in 0...UInt64(2 * SyncNoteTable.generationCount) {
            self.send(.listed(Self.folder(100 + number, change: 1), ancestors: []))
        }
        self.drive = own
        #expect(self.send(below: [self.root]).run != nil)
    }

    @Test(arguments: [false, true])
    func `another user's devices don't end a run`(isInSameDrive: Bool) throws {
        self.table = SyncNoteTables(term: Term(1), capacityBytes: 16 << 10)
        self.list(self.root)
        let own = (self.user, self.drive, self.device)
        for device in 2..<UInt64(100) {
            (self.user, self.device) = (.user("eve"), device)
            if !isInSameDrive { self.drive = try #require(BucketName("team\(device)")) }
            self.list(self.root)
        }
        (self.user, self.drive, self.device) = own
        #expect(self.send(below: [self.root]).run != nil)
    }

    @Test func `calls and responses survive encoding`() throws {
        let (path, start) = ([self.root.number, self.outer.number], self.beginListing(self.root))
        let request = SyncNotesRequest(
            [
                start, .listed(self.outer, ancestors: path),
                .transferred(self.outer, ancestors: path), .refused(below: path),
            ], reading: [self.outer.number], below: path, in: self.drive, of: self.device)
        let call = SyncNotesCall(request, to: GroupID(2))
        let response = LeaderResponse.answer(
            self.table.answer(request, of: self.user, in: self.epoch, at: self.now))
        #expect(try SyncNotesCall(decoding: call.encoded) == call)
        #expect(try SyncNotesCall.Response(decoding: response.encoded) == response)
    }

    // MARK: Refusals

    @Test func `each refusal marks the folders above it again, also in a later term`() {
        let marks = [Term(1), Term(2)].flatMap { term in
            self.table = SyncNoteTables(term: term)
            return (0..<2).compactMap { _ in
                self.send(.refused(below: [self.outer.number]), reading: [self.outer])
                    .items[0].refusal
            }
        }
        #expect(Set(marks).count == 4)
    }

    @Test func `a refusal doesn't mark other folders or devices`() {
        self.send(.refused(below: [self.outer.number]))
        #expect(self.send(reading: [self.inner]).items == [ItemNotes()])
        self.device = 2
        #expect(self.send(reading: [self.outer]).items == [ItemNotes()])
    }

    @Test func `a run's probes can't make the next run list more than the table keeps`() {
        func isProbed(from first: UInt64) -> Bool {
            let numbers = first..<first + UInt64(SyncNote.maxProbedCount)
            let probe = SyncNote.probed(numbers.map { ItemNumber(rawValue: $0) })
            return self.send(probe, reading: [Self.folder(first, change: 1)]).items[0].probe != nil
        }
        #expect([10_000, 20_000, 30_000].map(isProbed) == [true, true, false])
        self.list(self.root)
        #expect(isProbed(from: 30_000))
    }

    // MARK: Verdicts

    @Test func `a folder's listing proves nothing of files in a folder that moves into it`() {
        // The file changes at 11. The client lists `outer` at 12, and then moves `inner` into it.
        self.list(self.root, Self.folder(2, change: 12))
        let path = [self.root, self.outer, self.inner, Self.file(revision: 11)]
        #expect(self.verdict(onLastOf: path) == .unseen)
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
        let sent = VersionID(position: 11)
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
        self.send(.transferred(moved, ancestors: [self.root, self.outer, moved].map(\.number)))
        #expect(self.takesLast(Self.folder(2, change: 11), moved, Self.file(revision: 9)) == false)
    }
}
