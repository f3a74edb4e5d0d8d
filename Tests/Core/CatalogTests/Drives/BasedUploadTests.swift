import Catalog
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Uploads that take their content from files that the drive has.
@Suite struct BasedUploadTests {
    private static let blockBytes = CatalogLimits.blockBytes
    private let bob = user("bob")

    /// Returns the chunk of a block, which stands for its content.
    static func chunk(ofBlock block: UInt8) -> ChunkReference {
        let size = UInt32(Self.blockBytes)
        var chunk = ChunkReference(
            name: ChunkName(high: 77, low: UInt64(block)), plainLength: size,
            sealedLength: size + 16, holders: [NodeID(1)])
        chunk.block = BlockDigest(sizeBytes: size, sha256: Self.hash(block), crc32: 7)
        return chunk
    }

    static func hash(_ block: UInt8) -> [UInt8] { Array(repeating: block, count: 32) }

    /// Returns a part with a new chunk if there is a `time`, and else with a shared one.
    static func part(
        _ number: Int, block: UInt8, of upload: UploadName, sealedFor: VersionID,
        at time: Timestamp? = nil
    ) -> PutPart {
        var deduplication = Deduplication.none
        if time == nil { deduplication.shared = [0] }
        let content = ObjectContent(
            .chunks([Self.chunk(ofBlock: block)]), placedBy: LayoutVersion(1), sealedFor: sealedFor,
            oldestSealed: time, deduplication: deduplication)
        return PutPart(
            upload: upload, number: unwrap(PartNumber(number)), size: Self.blockBytes,
            etag: tag("p"), source: .content(content))
    }

    private func open(
        _ place: ItemPath, blocks: UInt64 = 1, hash: UInt8, base: Item? = nil,
        if precondition: ItemPrecondition = .none, _ world: DriveWorld, by user: UserName = ada
    ) -> OpenFileUpload {
        var plan = FileUpload.Plan(sizeBytes: blocks * Self.blockBytes, partBytes: Self.blockBytes)
        plan.details.contentHash = Self.hash(hash)
        plan.resumeKey = Self.hash(hash)
        plan.precondition = precondition
        var open = OpenFileUpload(plan, to: place, in: world.drive, by: user)
        open.base = base.map { .init($0.number, version: unwrap($0.file).head.version) }
        return open
    }

    private func upload(_ outcome: OpenFileUpload.Outcome) throws -> FileUpload {
        if case .fileUploadOpened(let upload) = outcome { return upload }
        Issue.record("\(outcome)")
        throw DriveWorld.Refused()
    }

    private func complete(_ upload: FileUpload, hash: UInt8) -> CompleteFileUpload {
        let count = upload.plan.partCount
        return CompleteFileUpload(
            upload.id, UploadTests.table((1...count).map { ($0, Self.blockBytes) }),
            revision: UInt64(count), etag: tag("x"), contentHash: Self.hash(hash), in: ada.drive,
            by: ada)
    }

    private func send(_ blocks: [UInt8], of upload: FileUpload, _ world: DriveWorld) throws {
        let name = UploadName(bucket: world.drive, id: upload.id)
        for (number, block) in zip(1..., blocks) {
            try world.send(
                Self.part(
                    number, block: block, of: name, sealedFor: world.sealedFor,
                    at: world.group.time))
        }
    }

    /// Stores these blocks as a version of the file `a`, and returns the file.
    @discardableResult
    private func save(_ blocks: [UInt8], sharing shared: UInt64, _ world: DriveWorld) throws -> Item
    {
        let base = try world.item(path("a"))
        let open = self.open(
            path("a"), blocks: UInt64(blocks.count), hash: blocks[0], base: base, world)
        let upload = try self.upload(try world.send(open))
        try self.send(blocks, of: upload, world)
        var complete = self.complete(upload, hash: blocks[0])
        complete.shared = open.base.map { .init(shared * Self.blockBytes, of: $0.version) }
        return try world.change(complete).item
    }

    private func chargedBlocks(_ world: DriveWorld) throws -> UInt64 {
        try DriveChecker(world.drive, in: world.group).checkSums()
        return unwrap(try world.group.drive(world.drive)).versionBytes / Self.blockBytes
    }

    @Test func `a hundred small edits of a large file don't fill the allowance`() throws {
        let world = try DriveWorld(quotaBytes: 101 * Self.blockBytes)
        for edit in 0...100 as ClosedRange<UInt8> {
            try self.save([edit, 201, 202, 203], sharing: 3, world)
        }
        try expectEqual(self.chargedBlocks(world), 100)
        let query = FileVersionsQuery(of: path("a"), in: world.drive, for: ada)
        try expectEqual(world.query(query).found?.count, 100)
    }

    @Test func `a version inherits the charge of a deleted newer one`() throws {
        let world = try DriveWorld()
        try self.save([1, 201, 202, 203], sharing: 0, world)
        let second = unwrap(try self.save([2, 201, 202, 203], sharing: 3, world).file).head.version
        try self.save([3, 4, 5, 6], sharing: 0, world)
        try expectEqual(self.chargedBlocks(world), 1 + 4)
        try world.send(DeleteFileVersions(second...second, of: path("a"), in: world.drive, by: ada))
        try expectEqual(self.chargedBlocks(world), 4)
    }

    @Test func `a kept chunk outlives its base, which the user must be able to read`() throws {
        let world = try DriveWorld()
        let base = try world.change(world.put(path("a"), block: 1)).item
        let inbox = try world.change(world.makeFolder(path("in"))).item.number
        try world.change(SetGrant(.editor, to: self.bob, on: path("in"), in: world.drive, by: ada))
        func keep(by user: UserName) throws -> KeepParts.Outcome {
            let open = self.open(path("b", from: inbox), hash: 9, base: base, world, by: user)
            let name = UploadName(bucket: world.drive, id: try self.upload(try world.send(open)).id)
            let part = Self.part(1, block: 1, of: name, sealedFor: world.sealedFor)
            return try world.send(KeepParts([part], of: name, from: unwrap(open.base), by: user))
        }
        try expectEqual(keep(by: self.bob), .driveRefused(.noSuchItem))
        try world.change(self.complete(try self.upload(try keep(by: ada)), hash: 9))
        try world.change(world.delete(path("a")))
        try world.change(PurgeItem(base.number, in: world.drive, by: ada))
        let row = try world.group.view.chunk(Self.chunk(ofBlock: 1).name, in: world.drive.slot)
        expectEqual(row?.references, 1)
        try expectEqual(world.group.recount(ReferenceSums()).differing, [])
    }

    @Test func `known content finishes an upload only for a user who can read it now`() throws {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("secret")))
        try world.change(world.put(path("secret/a"), block: 1))
        let inbox = try world.change(world.makeFolder(path("in"))).item.number
        try world.change(SetGrant(.editor, to: self.bob, on: path("in"), in: world.drive, by: ada))
        func isFinished(_ name: String, by user: UserName) throws -> Bool {
            let open = self.open(path(name, from: inbox), hash: 1, world, by: user)
            return try self.upload(try world.send(open)).finished != nil
        }
        #expect(try !isFinished("b", by: self.bob))
        let secret = try world.change(world.delete(path("secret"))).item.number
        #expect(try !isFinished("c", by: ada))
        try world.change(world.move(ItemPath(from: secret), to: path("secret")))
        #expect(try isFinished("c", by: ada))
        #expect(try isFinished("b", by: self.bob))
        let files = try ["secret/a", "in/b", "in/c"].map { try world.item(path($0))?.file }
        #expect(files.allSatisfy { $0 != nil && $0?.head.manifest == files[0]?.head.manifest })
        try expectEqual(world.group.drive(world.drive)?.reservedBytes, 0)
    }

    @Test func `an upload with another hash than it declared is aborted`() throws {
        let world = try DriveWorld()
        let upload = try self.upload(try world.send(self.open(path("a"), hash: 1, world)))
        try self.send([2], of: upload, world)
        try expectEqual(world.send(self.complete(upload, hash: 2)), .driveRefused(.contentMismatch))
        try expectEqual(world.send(self.complete(upload, hash: 1)), .driveRefused(.noSuchUpload))
    }

    @Test func `a version condition fails at the start, and after the file is deleted`() throws {
        let world = try DriveWorld()
        let file = unwrap(try world.change(world.put(path("a"))).item.file)
        let absent = self.open(path("a"), hash: 1, if: .absent, world)
        try expectEqual(world.send(absent), .driveRefused(.changed))
        let open = self.open(path("a"), hash: 1, if: .version(file.head.version), world)
        let upload = try self.upload(try world.send(open))
        try self.send([1], of: upload, world)
        try world.change(world.delete(path("a")))
        try expectEqual(world.send(self.complete(upload, hash: 1)), .driveRefused(.changed))
    }

    @Test func `an upload that must create its file doesn't follow one that had its name`() throws {
        let world = try DriveWorld()
        let other = try world.change(world.put(path("a"))).item
        var plan = FileUpload.Plan(sizeBytes: Self.blockBytes, partBytes: Self.blockBytes)
        plan.precondition = .absent
        let open = OpenFileUpload(plan, to: path("a"), in: world.drive, by: ada)
        let upload = try self.upload(try world.send(open))
        try self.send([1], of: upload, world)
        try expectEqual(world.send(self.complete(upload, hash: 1)), .driveRefused(.changed))
        try world.change(world.move(path("a"), to: path("b")))
        let created = try world.change(self.complete(upload, hash: 1)).item
        #expect(created.name == other.name && created.number != other.number)
    }

    @Test func `a resumed upload needs no more quota, and replaces what has the name now`() throws {
        let world = try DriveWorld(quotaBytes: Self.blockBytes + 3)
        let first = try self.upload(
            try world.send(self.open(path("a"), hash: 1, if: .absent, world)))
        try self.send([1], of: first, world)
        let other = try world.change(world.put(path("a"))).item
        let again = self.open(
            path("a"), hash: 1, if: .version(unwrap(other.file).head.version), world)
        try expectEqual(self.upload(try world.send(again)).id, first.id)
        try expectEqual(world.change(self.complete(first, hash: 1)).item.number, other.number)
    }

    @Test func `a full drive's files can be replaced, but not many times at once`() throws {
        let world = try DriveWorld(quotaBytes: 2 * Self.blockBytes)
        try world.change(world.put(path("a"), block: 1))
        try world.change(world.put(path("b"), block: 2))
        let first = try self.upload(try world.send(self.open(path("a"), hash: 3, world)))
        _ = try self.upload(try world.send(self.open(path("b"), hash: 4, world)))
        let third = self.open(path("a"), hash: 5, world)
        try expectEqual(world.send(third), .driveRefused(.quotaExceeded))
        try self.send([3], of: first, world)
        try world.change(self.complete(first, hash: 3))
        _ = try self.upload(try world.send(third))
    }

    @Test func `a hidden copy doesn't change whether a guest's content is known`() throws {
        let world = try DriveWorld()
        let inbox = try world.change(world.makeFolder(path("in"))).item.number
        try world.change(SetGrant(.editor, to: self.bob, on: path("in"), in: world.drive, by: ada))
        try world.change(world.put(path("in/a"), block: 1))
        for target in ["secret"] + (1...15).map({ "in/old/\($0)" }) {
            try world.change(
                CopyFile(
                    path("in/a"), to: path(target), in: world.drive, by: ada,
                    missingFolders: .created))
        }
        try world.change(world.delete(path("in/old")))
        let open = self.open(path("b", from: inbox), hash: 1, world, by: self.bob)
        #expect(try self.upload(try world.send(open)).finished != nil)
    }

    @Test func `nor does it if the guest has hidden copies from one of their sessions`() throws {
        let world = try DriveWorld()
        let inbox = try world.change(world.makeFolder(path("in"))).item.number
        let inner = try world.change(world.makeFolder(path("in/inner"))).item.number
        try world.change(SetGrant(.editor, to: self.bob, on: path("in"), in: world.drive, by: ada))
        try world.change(world.put(path("in/inner/a"), block: 1))
        for number in 1...127 {
            try world.change(
                CopyFile(
                    path("a", from: inner), to: path("\(number)", from: inbox), in: world.drive,
                    by: self.bob))
        }
        try world.change(CopyFile(path("in/inner/a"), to: path("secret"), in: world.drive, by: ada))
        let plan = self.open(path("b", from: inner), hash: 1, world).plan
        let scope = AccessScope(.editor, on: DriveItem(inner, in: world.drive))
        let open = OpenFileUpload(
            plan, to: path("b", from: inner), in: world.drive, by: Subject(self.bob, scope: scope))
        #expect(try self.upload(try world.send(open)).finished != nil)
    }

    @Test func `a preflight foresees refusals, but tells an uploader nothing of a file`() throws {
        let world = try DriveWorld(quotaBytes: Self.blockBytes)
        try world.change(world.makeFolder(path("in")))
        try world.change(world.put(path("in/a"), block: 1))
        try world.change(
            SetGrant(.uploader, to: self.bob, on: path("in"), in: world.drive, by: ada))
        func refusal(
            _ place: String, if precondition: ItemPrecondition = .none, by user: UserName = ada
        ) throws -> DriveRefusal? {
            var query = UploadPreflightQuery(for: 1, at: path(place), in: world.drive, by: user)
            query.precondition = precondition
            return unwrap(try world.query(query).found).refusal
        }
        try expectNil(refusal("in/a"))
        try expectEqual(refusal("in/a", if: .absent), .changed)
        try expectEqual(["in", "in/a/b"].map { try refusal($0) }, [.wrongKind, .wrongKind])
        for place in ["in/a", "in/b"] {
            try expectEqual(refusal(place, if: .absent, by: self.bob), .quotaExceeded)
            try expectEqual(refusal(place, if: .content(.present), by: self.bob), .quotaExceeded)
        }
    }
}

extension DriveWorld {
    /// Returns a command that stores a file of one block, whose content hash is that block's hash.
    func put(_ path: ItemPath, block: UInt8) -> PutFile {
        var details = FileDetails()
        details.contentHash = BasedUploadTests.hash(block)
        let content = ObjectContent(
            .chunks([BasedUploadTests.chunk(ofBlock: block)]), placedBy: LayoutVersion(1),
            sealedFor: self.sealedFor, oldestSealed: self.group.time)
        return PutFile(
            NewFile(size: CatalogLimits.blockBytes, etag: tag("b"), details: details),
            .object(content), to: path, in: self.drive, by: self.owner)
    }
}
