import Catalog
import CatalogSupport
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct FileUploadTests {
    private func open(
        _ plan: FileUpload.Plan, _ place: ItemPath, _ world: DriveWorld, by user: UserName = ada
    ) throws -> FileUpload {
        let outcome = try world.send(
            OpenFileUpload(
                plan, to: place, in: world.drive, by: user, createsParents: user != ada))
        guard case .fileUploadOpened(let upload) = outcome else {
            Issue.record("\(outcome)")
            throw DriveWorld.Refused()
        }
        return upload
    }

    private func send(
        _ part: Int, of upload: FileUpload, _ world: DriveWorld, range: Range<UInt64>? = nil
    ) throws {
        let number = unwrap(PartNumber(part))
        let size = range.map { UInt64($0.count) } ?? unwrap(self.plan.size(of: number))
        let stored = [
            ChunkReference(
                name: ChunkName(
                    high: 5 + (range?.upperBound ?? 0),
                    low: upload.id.version.position + UInt64(part)),
                plainLength: UInt32(size), sealedLength: UInt32(size) + 16, holders: [NodeID(1)])
        ]
        let put = PutPart(
            upload: UploadName(bucket: world.drive, id: upload.id), number: number, size: size,
            etag: tag("p\(part)"),
            source: .content(
                ObjectContent(
                    .chunks(stored), placedBy: LayoutVersion(1),
                    sealedFor: unwrap(try world.group.view.bucket(world.drive)).version,
                    oldestSealed: world.group.time)), offset: range?.lowerBound)
        guard case .partStored = try world.send(put) else { throw DriveWorld.Refused() }
    }

    private func complete(
        _ upload: FileUpload, revision: UInt64 = 3, to path: ItemPath? = nil,
        by user: UserName = ada
    ) -> CompleteFileUpload {
        CompleteFileUpload(
            upload.id, UploadTests.table([(1, 4), (2, 4), (3, 1)]), revision: revision,
            etag: tag("x-3"), contentHash: nil, to: path, in: ada.drive, by: user)
    }

    private let plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)

    @Test
    func `a file appears after its last part, under its reserved number`()
        throws
    {
        let world = try DriveWorld(quotaBytes: 20)
        let upload = try self.open(self.plan, path("a"), world)
        for part in [3, 1] { try self.send(part, of: upload, world) }
        try expectEqual(world.send(self.complete(upload, revision: 2)), .driveRefused(.changed))
        try expectNil(world.item(path("a")))
        // The upload's size is reserved in the meantime.
        try expectEqual(world.send(world.put(path("b"), size: 12)), .driveRefused(.quotaExceeded))
        try self.send(2, of: upload, world)
        let file = try world.change(self.complete(upload)).item
        #expect(file.number == upload.item && file.bytes == 9)
        // An edge that missed the response retries.
        try expectEqual(world.change(self.complete(upload)).item, file)
        try world.change(world.put(path("b"), size: 11))
    }

    @Test(arguments: [FileUpload.Plan.Mode.even, .uneven, .openEnded])
    func `only the command of its mode ends an upload`(mode: FileUpload.Plan.Mode) throws {
        let (world, isOpenEnded) = (try DriveWorld(), mode == .openEnded)
        let plan = FileUpload.Plan(
            sizeBytes: 9, partBytes: 4, isOpenEnded: isOpenEnded,
            unevenPartCount: mode == .uneven ? 3 : 0)
        expectEqual(plan.mode, mode)
        let upload = try self.open(plan, isOpenEnded ? ItemPath() : path("a"), world)
        for part in 1...3 { try self.send(part, of: upload, world) }
        let complete = self.complete(upload, to: path("a"))
        let put = PutFile(
            NewFile(size: 9, etag: tag("x-3")), .upload(upload.id, revision: 3, complete.parts),
            to: path("a"), in: world.drive, by: ada)
        if isOpenEnded {
            try expectEqual(world.send(complete), .driveRefused(.changed))
            try expectEqual(world.change(put).item.bytes, 9)
        } else {
            try expectEqual(world.send(put), .driveRefused(.noSuchUpload))
            try expectEqual(world.change(complete).item.bytes, 9)
        }
    }

    @Test func `a range only extends a part, and never completes it`() throws {
        let world = try DriveWorld()
        let upload = try self.open(self.plan, path("a"), world)
        for part in [2, 3] { try self.send(part, of: upload, world) }
        for range: Range<UInt64> in [0..<1, 1..<2] {
            try self.send(1, of: upload, world, range: range)
        }
        for (part, range): (Int, Range<UInt64>) in [
            (1, 0..<1), (1, 1..<3), (1, 2..<4), (2, 0..<3),
        ] {
            #expect(throws: DriveWorld.Refused.self) {
                try self.send(part, of: upload, world, range: range)
            }
        }
        try expectEqual(world.send(self.complete(upload, revision: 4)), .driveRefused(.changed))
        try self.send(1, of: upload, world)
        try expectEqual(world.change(self.complete(upload, revision: 5)).item.bytes, 9)
    }

    @Test func `a client finds its upload by the hashes of the parts`() throws {
        let world = try DriveWorld()
        var plan = self.plan
        plan.resumeKey = Array(repeating: 1, count: 32)
        let first = try self.open(plan, path("a"), world)
        try expectEqual(self.open(plan, path("a"), world), first)
        #expect(try self.open(plan, path("b"), world).id != first.id)
        plan.resumeKey = Array(repeating: 2, count: 32)
        #expect(try self.open(plan, path("a"), world).id != first.id)
    }

    @Test
    func `an upload survives a rename of its folder, and needs a new path after a delete`()
        throws
    {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("in")))
        let renamed = try self.open(self.plan, path("in/a"), world)
        let lost = try self.open(self.plan, path("in/b"), world)
        for upload in [renamed, lost] {
            for part in 1...3 { try self.send(part, of: upload, world) }
        }
        try world.change(world.move(path("in"), to: path("out")))
        try expectEqual(world.change(self.complete(renamed)).folders.map(\.name), [name("out")])
        try world.change(world.delete(path("out")))
        try expectEqual(world.send(self.complete(lost)), .driveRefused(.folderGone))
        try expectEqual(world.change(self.complete(lost, to: path("b"))).item.number, lost.item)
    }

    @Test func `an uploader's file gets its folders when it is complete`() throws {
        let world = try DriveWorld()
        let bob = unwrap(UserName("bob"))
        try world.change(world.makeFolder(path("in/seen"), createsParents: true))
        let folder = unwrap(try world.item(path("in"))).number
        try world.change(SetGrant(.uploader, to: bob, on: path("in"), in: world.drive, by: ada))
        for place in ["seen/a", "new/a"] {
            let upload = try self.open(self.plan, path(place, from: folder), world, by: bob)
            // The outcome is the same whether or not the folder exists.
            #expect(upload.folder == folder && upload.name == name("a"))
            try expectEqual(FileUpload(decoding: upload.encoded), upload)
            for part in 1...3 { try self.send(part, of: upload, world) }
            try expectNil(world.item(path("in/new")))
            let stored = try world.change(self.complete(upload, by: bob))
            expectEqual(stored.item.number, upload.item)
            try expectEqual(world.item(path("in/" + place))?.bytes, 9)
        }
    }

    @Test func `if the name is taken during an upload, both files are kept`() throws {
        let world = try DriveWorld()
        let upload = try self.open(self.plan, path("a"), world)
        for part in 1...3 { try self.send(part, of: upload, world) }
        try world.change(world.put(path("a")))
        let stored = try world.change(self.complete(upload)).item
        #expect(stored.number == upload.item && stored.name != name("a"))
        try expectEqual(world.item(path("a"))?.bytes, 3)
    }

    @Test func `an upload can't overwrite a file in the trash`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let deleted = ItemPath(from: try world.change(world.delete(path("a"))).item.number)
        let upload = try self.open(self.plan, path("b"), world)
        for part in 1...3 { try self.send(part, of: upload, world) }
        try expectEqual(world.send(self.complete(upload, to: deleted)), .driveRefused(.noSuchItem))
        try expectEqual(world.change(self.complete(upload)).item.name, name("b"))
    }

    @Test func `an aborted upload releases its quota`() throws {
        let world = try DriveWorld(quotaBytes: 9)
        let upload = try self.open(self.plan, path("a"), world)
        try expectEqual(world.send(world.put(path("b"))), .driveRefused(.quotaExceeded))
        try world.send(AbortUpload(upload: UploadName(bucket: world.drive, id: upload.id)))
        try world.change(world.put(path("b")))
        try expectEqual(world.send(self.complete(upload)), .driveRefused(.noSuchUpload))
    }

    @Test(arguments: [false, true])
    func `a file request that goes with its folder releases its quota`(isPurged: Bool) throws {
        let world = try DriveWorld(quotaBytes: 9)
        let folder = try world.change(world.makeFolder(path("in"))).item.number
        var create = CreateShareLink(UsersTests.token(1), to: path("in"), in: world.drive, by: ada)
        create.options.role = .uploader
        try world.change(create)
        let link = unwrap(try world.query(ShareLinkQuery(create.token, in: ada.slot)).found)
        var plan = self.plan
        plan.resumeKey = link.uploadPrefix + [UInt8](repeating: 0, count: 24)
        _ = try self.open(plan, path("in/a"), world)
        try world.change(world.delete(path("in")))
        try expectEqual(world.send(world.put(path("b"))), .driveRefused(.quotaExceeded))
        if isPurged {
            try world.change(PurgeItem(folder, in: world.drive, by: ada))
        } else {
            try world.send(RevokeNestedShareLinks(below: link.item, by: ada))
        }
        try world.change(world.put(path("b"), size: 9))
    }

    @Test(arguments: [[1, 2, 3], [3, 2, 1], [2, 4, 3, 9, 1, 8], [5, 5, 6, 4]])
    func `parts may arrive in any order`(numbers: [Int]) {
        var parts = PartSet()
        for number in numbers { _ = parts.insert(unwrap(PartNumber(number))) }
        let all = Set(numbers)
        expectEqual(parts.count, all.count)
        expectEqual(parts.ranges, parts.ranges.sorted { $0.lowerBound < $1.lowerBound })
        for number in 1...10 {
            expectEqual(parts.contains(unwrap(PartNumber(number))), all.contains(number))
        }
    }

    @Test func `a repeated completion shows nothing to a user who has lost access`() throws {
        let (world, bob) = (try DriveWorld(), user("bob"))
        try world.change(world.makeFolder(path("open")))
        try world.change(SetGrant(.editor, to: bob, on: path("open"), in: world.drive, by: ada))
        let plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)
        let upload = try self.open(plan, path("open/a"), world, by: bob)
        for part in 1...3 { try self.send(part, of: upload, world) }
        for _ in 0..<2 { try world.change(self.complete(upload, by: bob)) }
        try world.change(SetGrant(nil, to: bob, on: path("open"), in: world.drive, by: ada))
        try expectEqual(world.send(self.complete(upload, by: bob)), .driveRefused(.noSuchItem))
    }
}
