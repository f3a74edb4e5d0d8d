import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct DerivedTests {
    static let store = StoreDerived(
        .text, of: ManifestID(rawValue: 9), in: ada.drive,
        derivation: Derivation(revision: 1, isTruncated: true, filter: [1, 2]),
        content: DriveSamples.thumbnail.content)
    static let coverDrive = CoverDrive(ada.drive, with: Coverage(revision: 1, indexesText: true))
    static let lookup = DerivedQuery(.pdf, of: ManifestID(rawValue: 9), in: ada.drive)
    private static let text = Derivation(revision: 2, filter: [1, 2])
    /// Samples of the formats that carry a text's filter along.
    static let carriedTexts: [[UInt8]] = [
        NewFile(size: 1, etag: tag("a"), text: Self.text).encoded,
        ReportWork(
            [], of: DriveWork(.text, in: ada.drive),
            results: [
                StoreDerived(
                    .text, of: ManifestID(rawValue: 9), in: ada.drive, derivation: Self.text)
            ]
        ).encoded,
    ]

    /// Returns samples of the fields and cases that older formats have gained.
    static func extendedSamples() throws -> [[UInt8]] {
        let tests = try Self()
        try tests.put("a.jpg")
        try tests.cover()
        let attempt = WorkAttempt(try tests.world.tasks()[0], .blocked, awaits: .heif)
        try tests.report(.blocked, awaits: .heif)
        try tests.world.group.rewriteRow(inTable: 0x49) { (drive: inout Drive) in
            drive.derived.typeCounts = nil
        }
        let usage = unwrap(try tests.world.query(DriveQuery(ada.drive, for: ada)).found)
        let store = StoreThumbnail(
            nil, details: MediaDetails(hasLocation: true, pairID: 7), of: ManifestID(rawValue: 9),
            in: ada.drive, derivation: Derivation(revision: 1, isProvisional: true))
        let query = ThumbnailQuery(of: path("a"), in: ada.drive, for: ada, refreshes: true)
        return [
            attempt.encoded, usage.encoded, store.encoded, query.encoded,
            FoundThumbnail.failed(.password).encoded, DriveRules(searchesContents: false).encoded,
        ]
    }

    private let world: DriveWorld

    init() throws { self.world = try DriveWorld(quotaBytes: 1 << 20) }

    @discardableResult
    private func put(_ name: String) throws -> ItemNumber {
        try self.world.change(self.world.put(path(name))).item.number
    }

    /// Covers the drive as the leader would, and returns the number of commands.
    @discardableResult
    private func cover(_ revision: UInt16 = 1, text: Bool = true) throws -> Int {
        let coverage = Coverage(revision: revision, indexesText: text)
        let due = try CoverDrive.due(for: coverage, after: nil, in: self.world.group.view).commands
        for command in due { try self.world.group.apply(operation: AnyCommand(command)) }
        return due.count
    }

    @Test(arguments: [false, true])
    func `a new drive needs no command once its group has the coverage`(isCovered: Bool) throws {
        let coverage = Coverage(revision: 1, indexesText: true, checksHashes: isCovered)
        if isCovered {
            try self.world.group.apply(operation: AnyCommand(CoverNewDrives(with: coverage)))
        }
        let name = user("more")
        try self.world.group.own([name.slot])
        _ = try DriveWorld(self.world.group, owner: name)
        let due = try CoverDrive.due(for: coverage, after: nil, in: self.world.group.view).commands
        expectEqual(due.contains { $0.drive == name.drive }, !isCovered)
    }

    private func report(
        _ verdict: WorkVerdict, _ kind: WorkKind = .thumbnails, awaits: DecoderPackage? = nil
    ) throws {
        let attempts = try self.world.tasks(kind).map { WorkAttempt($0, verdict, awaits: awaits) }
        try self.world.send(ReportWork(attempts, of: DriveWork(kind, in: ada.drive)))
    }

    private func found(_ kind: DerivedKind, of name: String) throws -> FoundDerived? {
        let manifest = try self.world.content(of: name)
        return try self.world.query(DerivedQuery(kind, of: manifest, in: ada.drive)).found
    }

    private func thumbnail(of name: String, refreshes: Bool = false) throws -> FoundThumbnail? {
        let query = ThumbnailQuery(of: path(name), in: ada.drive, for: ada, refreshes: refreshes)
        return try self.world.query(query).found
    }

    private func row(of name: String) throws -> ThumbnailRow? {
        try self.world.group.view.thumbnails(of: self.world.content(of: name), in: ada.drive)
    }

    private func hasBacklog() throws -> Bool {
        try !DriveWork.backlogs(limit: 9, in: self.world.group.view).isEmpty
    }

    @Test func `an uncovered drive gets no new format`() throws {
        try self.put("a.docx")
        try self.report(.impossible)
        try expectEqual(self.row(of: "a.docx")?.derivation, Derivation())
        try expectEqual(self.found(.pdf, of: "a.docx"), .missing)
        try expectEqual(self.hasBacklog(), false)
    }

    @Test func `newer decoders retry a failure once, behind new files`() throws {
        let old = try self.put("a.heic")
        try self.report(.impossible)
        try expectEqual([self.cover(), self.cover()], [1, 0])
        let new = try self.put("b.heic")
        try expectEqual(self.world.tasks().map(\.item), [new, old])
        try self.report(.impossible)
        try expectEqual(self.thumbnail(of: "a.heic", refreshes: true), .failed(.tooComplex))
        try expectEqual([self.cover(2), self.cover(1)], [1, 0])
        try expectEqual(self.world.tasks().count, 2)
    }

    @Test(arguments: ["a.mbox", "a.mht", "a.epub"])
    func `mailboxes, web archives and books are indexed`(name: String) throws {
        try self.cover()
        let file = try self.put(name)
        try expectEqual(self.world.tasks(.text).map(\.item), [file])
    }

    private func upload(_ name: String, _ text: Derivation?) throws -> PutFiles.File {
        let plain = self.world.file(path(name), size: 3)
        var file = plain.file
        file.text = text
        return PutFiles.File(file, plain.content, to: plain.path)
    }

    @Test func `an uploaded text is stored only if background work would store it too`() throws {
        func put(_ files: PutFiles.File...) throws {
            try self.world.send(PutFiles(files, in: ada.drive, by: ada))
        }
        try self.cover(2, text: false)
        try put(self.upload("off.txt", Self.text))
        try expectEqual(self.found(.text, of: "off.txt"), .missing)
        try self.world.change(self.world.delete(path("off.txt")))
        try self.cover(2)
        try put(self.upload("a.txt", Self.text), self.upload("b.bin", Self.text))
        try expectEqual(self.found(.text, of: "a.txt"), .empty)
        try expectEqual(self.found(.text, of: "b.bin"), .missing)
        try expectEqual(self.hasBacklog(), false)

        let (old, chosen) = (Derivation(revision: 1), ChosenEncoding("koi8-r"))
        try put(
            self.upload("c.txt", nil), self.upload("d.txt", old),
            self.upload("e.txt", Derivation(revision: 2, encoding: chosen)),
            self.upload("f.txt", Self.text))
        try expectEqual(self.world.tasks(.text).count, 3)
    }

    @Test func `a report stores its results, and ends only the tasks that have one`() throws {
        try self.cover()
        for name in ["a.txt", "b.txt"] { try self.put(name) }
        let attempts = try self.world.tasks(.text).map { WorkAttempt($0, .done) }
        let work = DriveWork(.text, in: ada.drive)
        let result = try self.world.storeDerived(.text, of: "a.txt")
        try self.world.send(ReportWork(attempts, of: work, results: [result]))
        try expectEqual(self.found(.text, of: "a.txt"), .empty)
        let backlogs = try DriveWork.backlogs(limit: 9, in: self.world.group.view)
        expectEqual(backlogs.map(\.backlog.pending), [1])
    }

    @Test func `old thumbnails stay while their details are refreshed`() throws {
        try self.put("a.jpg")
        let store = try self.world.storeThumbnail(of: path("a.jpg"))
        try self.world.send(store)
        let before = try self.thumbnail(of: "a.jpg")
        try self.cover()
        try expectEqual(self.thumbnail(of: "a.jpg"), before)
        try expectTrue(self.thumbnail(of: "a.jpg", refreshes: true) != before)
        try self.world.send(
            StoreThumbnail(
                nil, details: MediaDetails(pairID: 7), of: store.manifest, in: ada.drive,
                derivation: Derivation(revision: 1, failure: .damaged)))
        try expectEqual(self.thumbnail(of: "a.jpg", refreshes: true), before)
        try expectEqual(self.row(of: "a.jpg")?.details.pairID, 7)
    }

    @Test func `a photo that waits for a package has its date, and gets thumbnails later`() throws {
        try self.put("a.heic")
        let store = try self.world.storeThumbnail(of: path("a.heic"))
        let details = MediaDetails(taken: MediaDate(.wallClock, 7_000))
        try self.world.send(
            StoreThumbnail(
                nil, details: details, of: store.manifest, in: ada.drive,
                derivation: Derivation(revision: 1, isProvisional: true)))
        try expectEqual(self.row(of: "a.heic")?.details, details)
        try expectEqual(self.world.tasks().count, 1)
        try self.world.send(store)
        guard case .stored = try self.thumbnail(of: "a.heic") else { throw DriveWorld.Refused() }
    }

    @Test func `files saved while indexing was off are indexed once it is on`() throws {
        try self.cover()
        try self.put("a.txt")
        try self.world.send(self.world.storeDerived(.text, of: "a.txt"))
        let waiting = try self.put("b.txt")
        try expectEqual(self.world.tasks(.text).map(\.item), [waiting])
        try self.cover(text: false)
        try self.report(.interrupted, .text)
        let later = try self.put("c.txt")
        try expectEqual(self.hasBacklog(), false)
        try self.cover()
        try expectEqual(self.world.tasks(.text).map(\.item), [waiting, later])
    }

    @Test func `a document that is given up is tried again only by newer decoders`() throws {
        try self.cover()
        try self.put("a.doc")
        for kind in [WorkKind.thumbnails, .text] { try self.report(.impossible, kind) }
        for kind in [DerivedKind.pdf, .text] {
            try expectEqual(self.found(kind, of: "a.doc"), .failed(.tooComplex))
        }
        try expectEqual(self.hasBacklog(), false)
        try self.cover(2)
        try self.world.send(self.world.storeDerived(.text, of: "a.doc", revision: 2))
        try expectEqual(self.found(.text, of: "a.doc"), .empty)
    }

    @Test func `a newer revision replaces a text, and releases the old one`() throws {
        let world = self.world
        try self.cover()
        try self.put("a.pdf")
        try world.send(world.storeDerived(.text, of: "a.pdf", sizeBytes: 9))
        let count = try world.group.manifestCount(of: ada.drive)
        try self.cover(2)
        try expectEqual(world.tasks(.text).count, 1)
        try world.send(world.storeDerived(.text, of: "a.pdf"))
        try expectEqual(self.found(.text, of: "a.pdf"), .missing)
        try expectEqual(world.group.manifestCount(of: ada.drive), count)
        try world.send(world.storeDerived(.text, of: "a.pdf", revision: 2))
        try expectEqual(self.found(.text, of: "a.pdf"), .empty)
        try expectEqual(world.group.manifestCount(of: ada.drive), count - 1)
    }

    @Test func `old results stay if a newer revision fails, and aren't tried again`() throws {
        let world = self.world
        try self.cover()
        for name in ["a.pdf", "b.mp4"] {
            try self.put(name)
            var store = try world.storeThumbnail(of: path(name))
            store.derivation.revision = 1
            try world.send(store)
        }
        try world.send(world.storeDerived(.text, of: "a.pdf", sizeBytes: 9))
        let text = try self.found(.text, of: "a.pdf")
        try self.cover(2)
        let kinds = [WorkKind.thumbnails, .text]
        try expectEqual(kinds.map { try world.tasks($0).count }, [1, 1])
        for kind in kinds { try self.report(.impossible, kind) }
        try expectEqual(self.found(.text, of: "a.pdf"), text)
        try expectEqual(self.hasBacklog(), false)
        guard case .stored = try self.thumbnail(of: "b.mp4") else { throw DriveWorld.Refused() }
    }

    @Test func `a file counts once for the package that it waits for, until it is done`() throws {
        try self.cover()
        try self.put("a.doc")
        let kinds = [WorkKind.thumbnails, .text]
        for kind in kinds { try self.report(.blocked, kind, awaits: .writer) }
        try expectEqual(
            self.world.query(AwaitedPackagesQuery()).found?.files,
            [DecoderPackage.writer.rawValue: 1])
        self.world.group.pass(.seconds(5_000))
        try self.world.group.open(client)
        try self.world.expireRows()
        for kind in kinds { try self.report(.impossible, kind) }
        try expectEqual(self.hasBacklog(), false)
    }

    @Test(arguments: DerivedKind.allCases)
    func `results fill their allowance, and a purge frees it`(kind: DerivedKind) throws {
        let (world, number) = (self.world, try self.put("a"))
        try self.put("b")
        try world.send(world.storeDerived(kind, of: "a", sizeBytes: 16 << 20))
        try expectEqual(self.found(kind, of: "b"), .noSpace)
        try expectEqual(self.found(kind == .text ? .pdf : .text, of: "b"), .missing)
        try expectEqual(world.send(world.storeDerived(kind, of: "b")), .thumbnailUnusable)
        try world.change(world.delete(path("a")))
        try world.change(PurgeItem(number, in: ada.drive, by: ada))
        try expectEqual(self.found(kind, of: "b"), .missing)
        try expectEqual(world.group.manifestCount(of: ada.drive), 1)
        #expect(
            try SlotMoveGroups.kinds(of: world.group).isDisjoint(with: [[0, 0xbe], [0, 0xbf]]))
    }
}

extension DriveWorld {
    func content(of name: String) throws -> ManifestID {
        unwrap(try self.item(path(name))?.file).head.manifest
    }

    /// Returns a command that stores a filter, and a chunk unless its size is 0.
    func storeDerived(
        _ kind: DerivedKind, of name: String, sizeBytes: UInt32 = 0, revision: UInt16 = 1
    ) throws -> StoreDerived {
        let reference = ChunkReference(
            name: ChunkName(high: 97, low: 1), plainLength: sizeBytes, sealedLength: sizeBytes,
            holders: chunk(1).holders)
        let content = ObjectContent(
            .chunks([reference]), placedBy: LayoutVersion(1), sealedFor: self.sealedFor,
            oldestSealed: neverStale)
        return StoreDerived(
            kind, of: try self.content(of: name), in: self.drive,
            derivation: Derivation(revision: revision, filter: [1]),
            content: sizeBytes > 0 ? content : nil
        )
    }
}
