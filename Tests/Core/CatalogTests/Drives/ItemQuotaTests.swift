import Catalog
import Placement
import Primitives
import TestSupport
import Testing

@Suite struct ItemQuotaTests {
    private let world: DriveWorld

    init() throws { self.world = try DriveWorld(quotaBytes: 1_000) }

    private var row: Drive { get throws { unwrap(try self.world.group.drive(ada.drive)) } }

    /// Stores an empty file whose headers make it count as `weight` items.
    private func store(_ text: String, weight: Int = 8, by subject: Subject = ada.subject) throws
        -> DriveRefusal?
    {
        let header = ObjectHeader(
            name: "a", value: String(repeating: "a", count: (weight - 1) << 10))
        let file = NewFile(size: 0, etag: tag("t"), attributes: ObjectAttributes(headers: [header]))
        let put = PutFile(
            file, self.world.put(path(text)).content, to: path(text), in: ada.drive, by: subject,
            missingFolders: .created)
        guard case .driveRefused(let refusal) = try self.world.send(put) else { return nil }
        return refusal
    }

    /// Creates a folder of 1,000 items.
    private func fill(_ folder: String) throws {
        for index in 0..<125 {
            try #require(try self.store("\(folder)/\(index)", weight: index == 0 ? 7 : 8) == nil)
        }
    }

    @Test func `a drive full of metadata refuses only what adds to it`() throws {
        let world = self.world
        try self.fill("d")
        try expectEqual(self.store("more", weight: 1), .tooManyFiles)
        try expectEqual(self.store("d/0"), .tooManyFiles)
        try expectEqual(world.send(world.makeFolder(path("more"))), .driveRefused(.tooManyFiles))
        let properties = SetProperties(
            Array(repeating: 1, count: 1_024), of: path("d"), in: ada.drive, by: ada)
        try expectEqual(world.send(properties), .driveRefused(.tooManyFiles))

        try expectNil(self.store("d/1"))
        try world.change(world.move(path("d"), to: path("e")))
        let deleted = try world.change(world.delete(path("e/1"))).item
        try expectNil(self.store("more", weight: 1))
        let restore = world.move(ItemPath(from: deleted.number), to: path("back"))
        try expectEqual(world.send(restore), .driveRefused(.tooManyFiles))
    }

    @Test func `empty versions are evicted, and empty trash stays within twice the limit`() throws {
        let world = self.world
        for _ in 0..<130 { try #require(try self.store("a") == nil) }
        try expectEqual(self.row.historyItems, 1_000)
        try world.change(world.delete(path("a")))
        try self.fill("d")
        try world.change(world.delete(path("d")))
        for _ in 0..<200 {
            guard try self.store("b") == nil else { break }
            try world.change(world.delete(path("b")))
        }
        try expectEqual(self.row.historyItems, 2_000)
        try expectEqual(world.send(world.makeFolder(path("e"))), .driveRefused(.trashFull))
        try world.send(EmptyTrash(of: ada.drive, by: ada))
        try world.change(world.makeFolder(path("e")))
    }

    @Test func `a link adds a tenth of the items, and has a tenth of the changes`() throws {
        let (world, token) = (self.world, unwrap(TokenHash(sha256: Array(repeating: 1, count: 32))))
        try world.change(world.makeFolder(path("in")))
        try world.change(CreateShareLink(token, to: path("in"), in: ada.drive, by: ada))
        var visitor = ada.subject
        visitor.link = token
        for _ in 0..<5 {
            for index in 0..<12 {
                try #require(try self.store("in/d/\(index)", by: visitor) == nil)
            }
            try expectEqual(self.store("in/more", by: visitor), .tooManyFiles)
            try world.change(world.delete(path("in/d")))
        }
        try expectNil(self.store("in/a", by: visitor))
        try expectEqual(self.store("in/b", by: visitor), .changeQuotaExceeded)
        try expectNil(self.store("in/own"))
        world.group.pass(.seconds(86_400))
        try world.group.open(client)
        try expectNil(self.store("in/b", by: visitor))

        try expectEqual(self.row.auxiliaryItems, 1)
        try world.send(DeleteShareLink(token, in: ada.drive, by: ada))
        try expectEqual(self.row.auxiliaryItems, 0)
    }

    @Test func `unfinished uploads are counted with their headers`() throws {
        let open = OpenUpload(
            bucket: ada.drive, key: unwrap(ObjectKey("a")), sealedFor: self.world.sealedFor,
            attributes: ObjectAttributes(contentType: String(repeating: "a", count: 7 << 10)))
        for _ in 0..<125 { try #require(try self.world.send(open) != .tooManyFiles) }
        try expectEqual(self.world.send(open), .tooManyFiles)
        try self.world.change(self.world.makeFolder(path("d")))
        try self.world.change(
            SetGrant(.viewer, to: user("bob"), on: path("d"), in: ada.drive, by: ada))
        try expectNil(self.store("a"))
    }

    @Test func `a flood of the audit log is counted, and hides nothing else`() throws {
        let (world, origin) = (self.world, RequestOrigin(address: "", label: ""))
        func record(_ action: AuditAction, by name: UserName, count: Int) throws {
            let entry = AuditEntry(action, by: name, from: origin, at: world.group.time, name: "")
            try world.send(RecordAudit(Array(repeating: entry, count: count), in: ada.drive))
        }
        for _ in 0..<11 { try record(.read, by: user("eve"), count: 1_000) }
        try record(.read, by: ada, count: 3)
        try record(.linkCopied, by: user("eve"), count: 300)
        var log: [AuditEntry] = []
        var next: KeySuffix?
        repeat {
            let query = AuditQuery(of: ada.drive, for: ada, after: next)
            let page = unwrap(try world.query(query).found)
            log += page.items
            next = page.next
        } while next != nil
        expectEqual(log.count, 10_201 + 3 + 300)
        expectEqual(log.compactMap { $0.details[.omitted] }, ["799"])
    }

    @Test(.full) func `an editor who uses up the changes stops nobody else, and only for a day`()
        throws
    {
        let (world, bob, eve) = (self.world, user("bob"), user("eve"))
        let folder = try world.change(world.makeFolder(path("d"))).item.number
        func isRefused(_ name: UserName) throws -> Bool {
            let change = SetProperties([1], of: ItemPath(from: folder), in: ada.drive, by: name)
            return try world.send(change) == .driveRefused(.changeQuotaExceeded)
        }
        for name in [bob, eve] {
            try world.change(SetGrant(.editor, to: name, on: path("d"), in: ada.drive, by: ada))
        }
        #expect(try (0..<6_100).contains { _ in try isRefused(eve) })
        #expect(try !isRefused(bob) && !isRefused(ada))
        world.group.pass(.seconds(86_400))
        try world.group.open(client)
        #expect(try (0..<100).allSatisfy { _ in try !isRefused(eve) })
    }

    @Test func `thumbnails are counted until their file is gone`() throws {
        let world = self.world
        let file = try world.change(world.put(path("a"))).item
        try world.send(world.storeThumbnail(of: path("a")))
        try expectEqual(self.row.thumbnailBytes, 30)
        try world.change(world.delete(path("a")))
        try world.send(PurgeItem(file.number, in: ada.drive, by: ada))
        try world.expireRows()
        try expectEqual(self.row.thumbnailBytes, 0)
    }

    @Test func `no thumbnail is stored beyond the ceiling`() throws {
        let world = self.world
        for name in ["a", "b"] { try world.change(world.put(path(name))) }
        let large = ChunkReference(
            name: ChunkName(high: 98, low: 1), plainLength: 16 << 20, sealedLength: 16 << 20,
            holders: chunk(1).holders)
        let content = ObjectContent(
            .chunks([large]), placedBy: LayoutVersion(1), sealedFor: world.sealedFor,
            oldestSealed: neverStale)
        let thumbnail = NewThumbnail(size: 16 << 20, etag: tag("p"), contentType: "a/b", content)
        let manifest = try world.storeThumbnail(of: path("a")).manifest
        try world.send(StoreThumbnail(thumbnail, of: manifest, in: ada.drive))
        try expectEqual(world.send(world.storeThumbnail(of: path("b"))), .thumbnailUnusable)
        try expectEqual(self.row.thumbnailBytes, 16 << 20)
    }

    @Test func `a member gets half of the auxiliary rows that others leave`() throws {
        let (world, eve) = (self.world, user("eve"))
        func uploads(by name: UserName) throws -> Int {
            let open = OpenUpload(
                bucket: ada.drive, key: unwrap(ObjectKey("a")), sealedFor: world.sealedFor,
                attributes: ObjectAttributes(contentType: String(repeating: "a", count: 7 << 10)),
                sender: name)
            return try (0..<70).count { _ in try world.send(open) != .tooManyFiles }
        }
        func share(_ role: DriveRole?, with name: String, by sender: UserName) throws -> Bool {
            let grant = SetGrant(role, to: user(name), on: ItemPath(), in: ada.drive, by: sender)
            return try world.send(grant) != .driveRefused(.limitReached)
        }
        #expect(try share(.manager, with: "eve", by: ada))
        try expectEqual(uploads(by: eve), 62)
        try expectEqual((0..<5).count { try share(.viewer, with: "guest\($0)", by: eve) }, 3)
        // Eve gets the refund, although the owner has changed and revoked the grant.
        for role in [DriveRole.editor, nil] { #expect(try share(role, with: "guest0", by: ada)) }
        #expect(try share(.viewer, with: "guest5", by: eve))
        try expectEqual([user("bob"), ada].map(uploads), [31, 31])
    }
}
