import Catalog
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Stored content stands in for a client's bytes only if it has as many copies as those would get.
@Suite struct ReusedCopiesTests {
    private static let size = CatalogLimits.blockBytes
    private static let holders = [NodeID(1), NodeID(2), NodeID(3)]

    private let world: DriveWorld
    private let chunk = ChunkReference(
        name: ChunkName(high: 77, low: 1), plainLength: UInt32(Self.size),
        sealedLength: UInt32(Self.size) + 16, holders: Self.holders)

    init() throws {
        self.world = try DriveWorld()
        let rule = HolderRule(layout: LayoutVersion(1), minCopies: 3)
        try self.world.group.send(FollowLayout(layout: rule.layout, holderRule: rule))
    }

    private func part(of upload: FileUpload, isShared: Bool) -> PutPart {
        let content = ObjectContent(
            .chunks([self.chunk]), placedBy: LayoutVersion(1), sealedFor: self.world.sealedFor,
            oldestSealed: isShared ? nil : self.world.group.time,
            deduplication: isShared ? Deduplication(shared: [0]) : .none)
        return PutPart(
            upload: UploadName(bucket: ada.drive, id: upload.id), number: .min, size: Self.size,
            etag: tag("p"), source: .content(content))
    }

    private func open(_ name: String, hash: UInt8) throws -> FileUpload {
        var plan = FileUpload.Plan(sizeBytes: Self.size, partBytes: Self.size)
        plan.details.contentHash = BasedUploadTests.hash(hash)
        let open = OpenFileUpload(plan, to: path(name), in: ada.drive, by: ada)
        guard case .fileUploadOpened(let upload) = try self.world.send(open) else {
            throw DriveWorld.Refused()
        }
        return upload
    }

    /// Uploads the file `a`, and reports some of its copies as lost.
    private func store(losing count: Int) throws -> (item: ItemNumber, head: ObjectHead) {
        let upload = try self.open("a", hash: 1)
        try self.world.send(self.part(of: upload, isShared: false))
        let complete = CompleteFileUpload(
            upload.id, UploadTests.table([(1, Self.size)]), revision: 1, etag: tag("x"),
            contentHash: BasedUploadTests.hash(1), in: ada.drive, by: ada)
        let item = try self.world.change(complete).item
        let key = ChunkKey(slot: ada.drive.slot, name: self.chunk.name)
        for node in Self.holders.prefix(count) {
            try self.world.group.send(ReportBadCopy(chunk: key, node: node))
        }
        return (item.number, unwrap(item.file).head)
    }

    @Test(arguments: 0...3)
    func `an upload of a known file`(lostCount: Int) throws {
        _ = try self.store(losing: lostCount)
        try expectEqual(self.open("b", hash: 1).finished != nil, lostCount == 0)
    }

    @Test(arguments: 0...3)
    func `an upload of a known part`(lostCount: Int) throws {
        let (item, head) = try self.store(losing: lostCount)
        let part = self.part(of: try self.open("b", hash: 2), isShared: true)
        let keep = KeepParts(
            [part], of: part.upload, from: FileUpload.Base(item, version: head.version), by: ada)
        guard case .fileUploadOpened(let upload) = try self.world.send(keep) else {
            #expect(lostCount > 0)
            return
        }
        #expect(upload.isComplete && lostCount == 0)
    }

    @Test(arguments: 0...3)
    func `a copy that sync makes in place of an upload`(lostCount: Int) throws {
        let head = try self.store(losing: lostCount).head
        var copy = CopyFile(path("a"), version: head.version, to: path("b"), in: ada.drive, by: ada)
        copy.details = FileDetails()
        try expectEqual(self.world.send(copy) == .driveRefused(.changed), lostCount > 0)
        // A user's copy has no other source.
        try self.world.change(CopyFile(path("a"), to: path("c"), in: ada.drive, by: ada))
    }

    @Test(arguments: 0...3)
    func `a save of the same text`(lostCount: Int) throws {
        let head = try self.store(losing: lostCount).head
        let saved = try self.world.change(self.world.textSave("a", 1)).item
        expectEqual(saved.file?.head.manifest == head.manifest, lostCount == 0)
    }
}
