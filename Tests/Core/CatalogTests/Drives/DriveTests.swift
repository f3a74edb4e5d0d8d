import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct DriveTests {
    @Test func `renaming a folder keeps its contents, at a cost independent of their number`()
        throws
    {
        let world = try DriveWorld()
        let note = try world.change(world.put(path("work/note.txt"), createsParents: true))
        func rename(_ old: String, _ new: String) throws -> Int {
            let command = world.move(path(old), to: path(new))
            return try world.group.apply([world.group.command(command)])
                .batch.changes.count
        }
        let few = try rename("work", "play")
        for number in 0..<300 { try world.change(world.put(path("play/\(number)"))) }
        try expectEqual(rename("play", "rest"), few)
        try expectNil(world.item(path("work/note.txt")))
        try expectEqual(world.item(path("rest/note.txt"))?.number, note.item.number)
    }

    @Test func `a rename doesn't undo a concurrent move`() throws {
        let world = try DriveWorld()
        let note = try world.change(world.put(path("work/note.txt"), createsParents: true)).item
        try world.change(world.makeFolder(path("archive")))
        try world.change(world.move(path("work/note.txt"), to: path("archive/note.txt")))
        let renamed = world.move(
            ItemPath(from: note.number), to: ItemPath(from: .none, [name("plan.txt")]))
        try expectEqual(world.change(renamed).item.name, name("plan.txt"))
        try expectEqual(world.item(path("archive/plan.txt"))?.number, note.number)
    }

    @Test func `names ignore case and normalization, and keep their spelling`() throws {
        let world = try DriveWorld()
        let written = try world.change(world.put(path("Äpfel"), if: .absent))
        for same in ["äpfel", "A\u{308}pfel", "ÄPFEL"] {
            try expectEqual(world.item(path(same))?.number, written.item.number)
            try expectEqual(world.send(world.put(path(same), if: .absent)), .driveRefused(.changed))
        }
        try expectNil(world.item(path("apfel")))
        // A rename that changes only the case.
        try world.change(world.move(path("äpfel"), to: path("äPFEL")))
        try expectEqual(world.children(.root).map(\.name.description), ["äPFEL"])
    }

    @Test(arguments: ["", ".", "..", "a/b", "a\u{0}", "a\n", String(repeating: "x", count: 256)])
    func `a name that file systems can't store is invalid`(text: String) {
        expectNil(ItemName(text))
    }

    @Test func `a write that is based on an outdated version changes nothing`() throws {
        let world = try DriveWorld()
        let first = try world.change(world.put(path("a"))).item
        let second = try world.change(
            world.put(path("a"), size: 5, if: .revision(first.revision))
        ).item
        #expect(second.number == first.number && second.revision > first.revision)
        try expectEqual(
            world.send(world.put(path("a"), if: .revision(first.revision))), .driveRefused(.changed)
        )
        let versions = try world.query(
            FileVersionsQuery(of: path("a"), in: world.drive, for: ada)
        ).found
        expectEqual(versions?.map(\.file.head.size), [3])
        // Restoring an old version creates a new one.
        let restored = try world.change(
            CopyFile(
                path("a"), version: unwrap(first.file).head.version, to: path("a"), in: world.drive,
                by: ada))
        #expect(restored.item.bytes == 3 && restored.item.number == first.number)
    }

    @Test func `a deleted folder can be restored with its contents`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a/b/c"), createsParents: true))
        let deleted = try world.change(world.delete(path("a"))).item
        try expectNil(world.item(path("a/b/c")))
        let trash = unwrap(try world.query(TrashQuery(of: world.drive, for: ada)).found)
        expectEqual(trash.items.map(\.item.number), [deleted.number])
        try world.change(world.move(ItemPath(from: deleted.number), to: path("d")))
        try expectEqual(world.item(path("d/b/c"))?.bytes, 3)
        try expectEqual(world.query(TrashQuery(of: world.drive, for: ada)).found, TrashPage())
    }

    @Test func `a late restore doesn't move an item that has been restored`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let item = ItemPath(from: try world.change(world.delete(path("a"))).item.number)
        let restore = MoveItem(item, to: path("a"), in: world.drive, by: ada, precondition: .absent)
        try world.change(restore)
        try world.change(world.move(item, to: path("b")))
        try expectEqual(world.send(restore), .driveRefused(.changed))
    }

    @Test(.ci) func `a large trash is emptied without affecting other files`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("stays")))
        let paths = (0..<1_500).map { path("a/\($0)") }
        let puts = paths.map { AnyCommand(world.put($0, createsParents: true)) }
        let deletes = paths.dropFirst().map { AnyCommand(world.delete($0)) }
        try world.group.apply((puts + deletes).map { world.group.command($0) })
        try world.change(world.delete(path("a")))
        let bob = user("bob")
        try expectEqual(world.send(EmptyTrash(of: world.drive, by: bob)), .noSuchBucket)
        var commands = 1
        while try world.send(EmptyTrash(of: world.drive, by: ada)) == .trashNotEmpty {
            commands += 1
        }
        #expect(commands > 1)
        try expectEqual(world.query(TrashQuery(of: world.drive, for: ada)).found, TrashPage())
        try world.expireRows()
        try expectEqual(world.group.drive(world.drive)?.trashBytes, 0)
        try expectEqual(world.group.manifestCount(of: world.drive), 1)
        #expect(try world.item(path("stays")) != nil)
    }

    @Test func `the quota counts current and restored files`() throws {
        let world = try DriveWorld(quotaBytes: 10)
        try world.change(world.put(path("a"), size: 6))
        try expectEqual(world.send(world.put(path("b"), size: 5)), .driveRefused(.quotaExceeded))
        let deleted = try world.change(world.delete(path("a"))).item
        try world.change(world.put(path("b"), size: 5))
        try expectEqual(
            world.send(world.move(ItemPath(from: deleted.number), to: path("a"))),
            .driveRefused(.quotaExceeded))
    }

    @Test func `the depth limit of a move ignores deleted descendants`() throws {
        let world = try DriveWorld()
        let deep = Array(repeating: "x", count: 40).joined(separator: "/")
        let bottom = try world.change(world.makeFolder(path("f/t/" + deep), createsParents: true))
            .item
        let deleted = try world.change(world.delete(path("f/t"))).item
        try world.change(world.makeFolder(path(deep), createsParents: true))
        try world.change(world.move(path("f"), to: path(deep + "/f")))
        try expectEqual(
            world.send(world.delete(ItemPath(from: bottom.number))), .driveRefused(.noSuchItem))
        let restore = world.move(ItemPath(from: deleted.number), to: path(deep + "/f/t"))
        try expectEqual(world.send(restore), .driveRefused(.tooDeep))
        try world.change(world.move(ItemPath(from: deleted.number), to: path("t")))
        try expectEqual(world.item(path("t/" + deep))?.number, bottom.number)
    }

    @Test func `no folder exceeds the depth limit`() throws {
        let world = try DriveWorld()
        let deep = Array(repeating: "x", count: CatalogLimits.itemDepth - 1).joined(separator: "/")
        try world.change(world.makeFolder(path(deep), createsParents: true))
        try expectEqual(world.send(world.makeFolder(path(deep + "/y"))), .driveRefused(.tooDeep))
        try world.change(world.put(path(deep + "/file")))
        try world.change(world.makeFolder(path("top")))
        try expectEqual(
            world.send(world.move(path("x"), to: path("top/x"))), .driveRefused(.tooDeep))
        try expectEqual(
            world.send(world.move(path("x"), to: path("x/x/z"))), .driveRefused(.insideItself))
    }

    @Test func `a drive is invisible to other users and to bucket commands`()
        throws
    {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let bob = user("bob")
        try expectEqual(world.send(world.put(path("b"), by: bob)), .driveRefused(.noSuchItem))
        try expectEqual(world.query(ItemQuery(path("a"), in: world.drive, for: bob)), .absent)
        let bucket = world.drive
        let sealedFor = unwrap(try world.group.view.bucket(bucket)).version
        try expectEqual(world.group.send(put("a", in: bucket, sealedFor: sealedFor)), .noSuchBucket)
        try expectEqual(world.group.send(DeleteBucket(bucket)), .noSuchBucket)
        try expectEqual(world.group.send(create(bucket, owner: ada.owner)), .bucketTaken)
        try expectEqual(world.query(ObjectQuery(key("2"), in: bucket, withManifest: true)), .absent)
    }

    @Test func `a cursor older than the tombstones requires a full listing`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let since = unwrap(try world.item(ItemPath())).change
        try world.change(world.delete(path("a")))
        func changes() throws -> ItemChanges? {
            try world.query(
                ItemChangesQuery(below: ItemPath(), since: since, in: world.drive, for: ada)
            ).found
        }
        try expectEqual(changes()?.isComplete, true)
        world.group.pass(CatalogLimits.itemTombstoneLifetime)
        try world.group.open(client)
        try world.expireRows()
        try expectEqual(changes()?.isComplete, false)
    }

    @Test func `the feed of an unchanged folder reads none of its latest files`() throws {
        func rowsRead(afterStoring count: Int) throws -> Int {
            let world = try DriveWorld()
            for number in 0..<count { try world.change(world.put(path("\(number)"))) }
            let since = unwrap(try world.item(ItemPath())).change
            let meter = MeteredReader(over: world.group.store)
            let changes = try ItemChangesQuery(
                below: ItemPath(), since: since, in: world.drive, for: ada
            ).answer(from: CatalogView(meter)).found
            expectEqual(changes?.isComplete, true)
            expectEqual(changes?.entries, [])
            return meter.rowsRead
        }
        try expectEqual(rowsRead(afterStoring: 1), rowsRead(afterStoring: 10))
    }

    @Test func `files in a batch are stored independently and audited together`()
        throws
    {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("c")))
        var subject = Subject(ada)
        subject.origin = RequestOrigin(address: "10.0.0.1", label: "laptop")
        let names = ["a/x", "a/y", "c", "a/x", "b"]
        let files = try world.send(
            PutFiles(
                names.enumerated().map { world.file(path($1), size: UInt64($0)) }, in: world.drive,
                by: subject)
        ).files
        expectEqual(files[2], .refused(.wrongKind))
        let changes = files.compactMap { file in
            if case .stored(let file) = file { file.change } else { nil }
        }
        #expect(changes.count == 4 && changes == changes.sorted() && Set(changes).count == 4)
        try expectEqual(world.item(path("a/x"))?.bytes, 3)
        try expectEqual(world.item(path("a"))?.sums?.files, 2)
        let log = unwrap(try world.query(AuditQuery(of: world.drive, for: ada)).found).items
        expectEqual(
            log.map { "\($0.action) \($0.name) \($0.count)" }, ["created a 3", "created ada 1"])
    }

    @Test func `in a batch, only the file whose chunk is too old is refused`()
        throws
    {
        let world = try DriveWorld()
        let times = [neverStale, nil, neverStale]
        let files = zip(1..., times).map { (number: UInt64, sealed) in
            PutFiles.File(
                NewFile(size: 100, etag: tag("t")),
                ObjectContent(
                    .chunks([chunk(number)]), placedBy: LayoutVersion(1),
                    sealedFor: world.sealedFor, oldestSealed: sealed),
                to: path("\(number)"))
        }
        let put = PutFiles(files, in: world.drive, by: ada)
        let outcome = try world.send(put)
        expectEqual(outcome.files[1], .chunkMarkedForDeletion(chunk(2).name))
        let command = CatalogFormatTests.command(AnyCommand(put))
        try expectEqual(CatalogCommand(decoding: command.encoded), command)
        let result = CommandResult(outcome)
        try expectEqual(CommandResult(decoding: result.encoded), result)
        for number in UInt64(1)...3 {
            let lifecycle = try world.group.view.chunk(chunk(number).name, in: world.drive.slot)?
                .lifecycle
            #expect(lifecycle == (number == 2 ? nil : .referenced(1)))
            #expect(try world.item(path("\(number)"))?.bytes == (number == 2 ? nil : 100))
        }
    }
}

extension CatalogGroup {
    func drive(_ name: BucketName) throws -> Drive? { try self.view.drive(name).row() }

    func manifestCount(of drive: BucketName) throws -> Int {
        let cursor = self.store.scan(CatalogFamilies.manifests, .all)
        var count = 0
        while try cursor.next() != nil { count += 1 }
        return count
    }
}
