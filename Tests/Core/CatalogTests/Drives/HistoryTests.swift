import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

extension DriveWorld {
    fileprivate func pass(days: Int64) throws {
        self.group.pass(.seconds(days * 86_400))
        try self.group.open(client)
    }

    fileprivate func save(_ name: String, _ sizes: UInt64...) throws {
        for size in sizes {
            self.group.pass(.seconds(1))
            try self.change(self.put(path(name), size: size, createsParents: true))
        }
    }

    fileprivate func versions(_ name: String, for subject: Subject = Subject(ada)) throws
        -> [UInt64]?
    {
        try self.query(FileVersionsQuery(of: path(name), in: self.drive, for: subject)).found?
            .map(\.file.head.size)
    }

    fileprivate func trash() throws -> [String]? {
        try self.query(TrashQuery(of: self.drive, for: ada)).found?.items.map(
            \.item.name.description)
    }
}

@Suite struct HistoryAllowanceTests {
    @Test func `changing a file's metadata keeps its author`() throws {
        let (world, bob) = (try DriveWorld(), user("bob"))
        try world.change(world.put(path("a"), size: 1))
        try world.change(SetGrant(.editor, to: bob, on: path(""), in: world.drive, by: ada))
        let command = SetFileMetadata(
            path("a"), in: world.drive, by: bob, details: FileDetails(isExecutable: true))
        let item = try world.change(command).item
        expectEqual([item.author, item.updatedBy], [ada, bob])
    }

    @Test func `a flood of saves evicts only short-lived versions`() throws {
        let world = try DriveWorld(quotaBytes: 1_000)
        try world.save("old", 200)
        try world.change(world.delete(path("old")))
        try world.save("a", 300)
        try world.pass(days: 1)
        for _ in 0..<50 { try world.save("a", 100) }
        try expectEqual(world.versions("a"), [100, 100, 100, 100, 100, 300])
        try expectEqual(world.trash(), ["old"])
    }

    @Test func `short-lived versions are evicted before older unprotected ones`() throws {
        let world = try DriveWorld(quotaBytes: 10)
        try world.save("a", 5)
        try world.pass(days: 1)
        try world.save("a", 4)
        try world.pass(days: 8)
        try world.save("b", 3, 2, 1, 1)
        try expectEqual(world.versions("a"), [5])
        try expectEqual(world.versions("b"), [1, 2])
    }

    @Test(arguments: [true, false])
    func `trash and long-lived versions are safe for seven days`(isTrash: Bool) throws {
        let world = try DriveWorld(quotaBytes: 10)
        try world.save("good", 8)
        try world.pass(days: 1)
        if isTrash {
            try world.change(world.delete(path("good")))
        } else {
            try world.save("good", 0)
        }
        try world.save("a", 1, 4)
        try world.pass(days: 6)
        // Evicting the single short-lived byte wouldn't be enough, so it is kept too.
        try expectEqual(world.send(world.put(path("a"))), .driveRefused(.trashFull))
        try expectEqual(world.versions("a"), [1])
        try world.pass(days: 1)
        try world.save("a", 3)
        let drive = unwrap(try world.group.drive(world.drive))
        #expect(drive.trashBytes == 0 && drive.versionBytes == 4)
    }

    @Test func `creating and deleting files can't use more than twice the allowance`() throws {
        let world = try DriveWorld(quotaBytes: 10)
        for name in ["a", "b"] {
            try world.save(name, 8)
            try world.change(world.delete(path(name)))
        }
        try expectEqual(world.send(world.put(path("c"), size: 5)), .driveRefused(.trashFull))
        // A new file adds no history, so it needs only the quota that the trash hasn't taken.
        try world.save("c", 4)
        try expectEqual(world.send(world.put(path("d"), size: 1)), .driveRefused(.trashFull))
    }

    @Test func `the originals of moves stay in the trash, and use the quota that is free`() throws {
        let world = try DriveWorld(quotaBytes: 10)
        try world.save("note", 1, 1)
        for name in ["a", "b/c"] {
            try world.save(name, 8)
            let top = path(String(name.prefix(1)))
            try world.change(DeleteItem(top, in: world.drive, by: ada, isMoved: true))
        }
        try world.save("note", 1)
        try expectEqual(world.trash()?.sorted(), ["a", "b"])
        try expectEqual(world.versions("note"), [1, 1])
        try expectEqual(world.send(world.put(path("new"), size: 8)), .driveRefused(.trashFull))
    }

    @Test func `an editor's move revokes no grant`() throws {
        let (world, bob) = (try DriveWorld(), user("bob"))
        try world.save("s/inner", 1)
        try world.change(SetGrant(.editor, to: bob, on: path("s"), in: world.drive, by: ada))
        try world.change(
            SetGrant(.manager, to: user("carl"), on: path("s/inner"), in: world.drive, by: ada))
        let item = unwrap(try world.item(path("s/inner")))
        let revoke = RevokeNestedShareLinks(
            below: DriveItem(item.number, in: world.drive), by: bob, beforeDeleting: item.change)
        try expectEqual(world.send(revoke), .nestedLinksRevoked(next: []))
        let left = try world.query(GrantsQuery(on: nil, in: world.drive, for: ada)).found?.items
        expectEqual(left?.count, 2)
    }

    @Test func `a move revokes the grants below its source page by page, and no others`() throws {
        let world = try DriveWorld()
        let names = (0..<300).map { "\($0 % 2 == 0 ? "moved/deep" : "stays")/\($0)" }
        for name in names {
            try world.save(name, 1)
            try world.change(
                SetGrant(.viewer, to: user("bob"), on: path(name), in: world.drive, by: ada))
        }
        let item = unwrap(try world.item(path("moved")))
        var (start, pages) = ([UInt8](), 0)
        repeat {
            let outcome = try world.send(
                RevokeNestedShareLinks(
                    below: DriveItem(item.number, in: world.drive), by: ada, start: start,
                    beforeDeleting: item.change))
            guard case .nestedLinksRevoked(let next) = outcome else { throw DriveWorld.Refused() }
            (start, pages) = (next, pages + 1)
        } while !start.isEmpty
        #expect(pages > 1)
        let left = try world.query(GrantsQuery(on: nil, in: world.drive, for: ada)).found?.items
        expectEqual(
            left?.map(\.located.folders.first?.name.description),
            Array(repeating: "stays", count: 150))
        // A grant that the move would miss keeps its source in place.
        try world.change(
            SetGrant(.viewer, to: user("bob"), on: path(names[0]), in: world.drive, by: ada))
        let delete = DeleteItem(
            path("moved"), in: world.drive, by: ada, precondition: .change(item.change))
        try expectEqual(world.send(delete), .driveRefused(.changed))
    }

    @Test func `eviction gets past more protected rows than one entry reads`() throws {
        let world = try DriveWorld(quotaBytes: 10 << 20)
        for start in stride(from: 0, to: 1_100, by: 100) {
            let commands = (start..<start + 100).flatMap {
                [
                    AnyCommand(world.makeFolder(path("\($0)"))),
                    AnyCommand(world.delete(path("\($0)"))),
                ]
            }
            try world.group.apply(commands.map { world.group.command($0) })
        }
        for _ in 0..<8 { try world.save("a", 4 << 20) }
        try expectEqual(world.versions("a"), [4 << 20, 4 << 20])
    }

    @Test func `a manager deletes the versions since their share, in batches`() throws {
        let (world, bob) = (try DriveWorld(), user("bob"))
        try world.save("a", 7, 1)
        world.group.pass(.seconds(1))
        try world.change(SetGrant(.editor, to: bob, on: path("a"), in: world.drive, by: ada))
        for _ in 0..<100 { try world.save("a", 1) }
        func delete(upTo latest: VersionID) throws -> DeleteFileVersions.Outcome {
            try world.send(
                DeleteFileVersions(
                    VersionID(rawValue: 0)...latest, of: path("a"), in: world.drive, by: bob))
        }
        try expectEqual(delete(upTo: VersionID(rawValue: .max)), .driveRefused(.forbidden))
        try world.change(SetGrant(.manager, to: bob, on: path("a"), in: world.drive, by: ada))
        guard
            case .fileVersionsDeleted(let count, let next?) = try delete(
                upTo: VersionID(rawValue: .max))
        else { throw DriveWorld.Refused() }
        try expectEqual(delete(upTo: next), .fileVersionsDeleted(count: 100 - count, next: nil))
        // The S3 command doesn't treat a drive as a bucket.
        try expectEqual(
            world.send(DeleteVersion(bucket: world.drive, key: key("a"), version: .null)),
            .noSuchBucket)
        try expectEqual(world.versions("a"), [7])
        try expectEqual(world.group.drive(world.drive)?.versionBytes, 7)
        try expectEqual(world.group.manifestCount(of: world.drive), 2)
    }
}

@Suite struct AtomicSaveTests {
    enum Editor: CaseIterable {
        case movesOver, createsEmptyFirst, word, vim
    }

    @Test(arguments: Editor.allCases)
    func `every save is a version of the same file, and leaves no trash`(editor: Editor) throws {
        let world = try DriveWorld(quotaBytes: 1_000)
        let original = try world.change(world.put(path("d/doc"), size: 100, createsParents: true))
            .item
        func move(_ source: String, _ target: String) throws {
            try world.change(world.move(path(source), to: path(target), replaces: true))
        }
        for size in 101...115 as ClosedRange<UInt64> {
            switch editor {
            case .movesOver, .createsEmptyFirst:
                if editor == .createsEmptyFirst { try world.save("new", 0) }
                try world.save("new", size)
                try move("new", "d/doc")
            case .word:
                try world.save("d/~WRD1.tmp", size)
                try move("d/doc", "d/~WRL2.TMP")
                try move("d/~WRD1.tmp", "d/doc")
                try world.change(world.delete(path("d/~WRL2.TMP")))
            case .vim:
                try move("d/doc", "d/doc~")
                try world.save("d/doc", size)
                try expectEqual(world.item(path("d/doc~"))?.bytes, size - 1)
                try world.change(world.delete(path("d/doc~")))
            }
        }
        try world.expireRows()
        try expectEqual(world.item(path("d/doc"))?.number, original.number)
        try expectEqual(
            world.versions("d/doc"), Array((106...114 as ClosedRange<UInt64>).reversed()))
        try expectEqual(world.trash(), [])
        let sums = unwrap(try world.item(path(""))?.sums)
        #expect(sums.bytes == 115 && sums.files == 1)
        try expectEqual(world.group.manifestCount(of: world.drive), 10)
    }

    @Test(arguments: ["version", "share", "link", "age", "unknown age"])
    func `a source with its own history, share or link goes to the trash`(what: String) throws {
        let world = try DriveWorld()
        try world.save("doc", 1)
        try world.save("new", 2)
        switch what {
        case "version": try world.save("new", 2)
        case "unknown age": world.group.jump(.seconds(-3_600))
        case "share":
            try world.change(
                SetGrant(.viewer, to: user("bob"), on: path("new"), in: world.drive, by: ada))
        case "link":
            try world.change(
                CreateShareLink(UsersTests.token(1), to: path("new"), in: world.drive, by: ada))
        default: try world.pass(days: 1)
        }
        let saved = try world.change(world.move(path("new"), to: path("doc"), replaces: true))
        expectEqual(saved.item.bytes, 2)
        try expectEqual(world.versions("doc"), [1])
        try expectEqual(world.trash(), ["new"])
    }

    @Test(arguments: ["other name", "too late", "other user"])
    func `a new file doesn't take over one that was renamed on purpose`(how: String) throws {
        let (world, bob) = (try DriveWorld(), user("bob"))
        try world.change(SetGrant(.editor, to: bob, on: path(""), in: world.drive, by: ada))
        let original = try world.change(world.put(path("doc"))).item
        let name = how == "other name" ? "doc.old" : "doc~"
        try world.change(world.move(path("doc"), to: path(name)))
        if how == "too late" { world.group.pass(.seconds(60)) }
        try world.change(world.put(path("doc"), by: how == "other user" ? bob : ada))
        try expectEqual(world.item(path(name))?.number, original.number)
    }
}

@Suite struct MoveBetweenDrivesTests {
    @Test func `an imported version is stored once, and only its former readers see it`() throws {
        let (source, target) = (try DriveWorld(), try DriveWorld(quotaBytes: 6))
        let (bob, eve, team) = (user("bob"), user("eve"), user("crew"))
        try source.save("d/a", 1, 2)
        source.group.pass(.seconds(1))
        try source.change(SetGrant(.viewer, to: team, on: path("d"), in: source.drive, by: ada))
        try source.change(SetGrant(.uploader, to: eve, on: path("d"), in: source.drive, by: ada))
        try source.save("d/a", 3)
        let versions = unwrap(
            try source.query(
                FileVersionsQuery(
                    of: path("d/a"), in: source.drive, for: ada, includesReaders: true)
            ).found)
        for user in [bob, eve] {
            try target.change(SetGrant(.manager, to: user, on: path(""), in: target.drive, by: ada))
        }
        try target.save("a", 3)
        func put(_ rank: UInt16, size: UInt64) -> PutFile {
            var put = target.put(path("a"), size: size)
            put.imported = ImportedVersion(versions[Int(rank) % 2], rank: rank)
            return put
        }
        try target.change(put(0, size: 2))
        try target.change(put(1, size: 1))
        try expectEqual(target.send(put(1, size: 1)), .driveRefused(.nameTaken))
        try expectEqual(target.send(put(2, size: 4)), .driveRefused(.trashFull))
        try target.save("a", 1)

        var (member, link) = (Subject(bob), Subject(ada))
        member.teams = [Membership(.viewer, in: team)]
        link.scope = AccessScope(.viewer, on: DriveItem(.root, in: target.drive))
        try expectEqual(target.versions("a"), [3, 2, 1])
        try expectEqual(target.versions("a", for: member), [3, 2])
        for stranger in [Subject(bob), Subject(eve), link] {
            try expectEqual(target.versions("a", for: stranger), [3])
        }
    }

    @Test func `links are revoked ahead of a deletion only if that would succeed`() throws {
        let (world, token) = (try DriveWorld(), UsersTests.token(1))
        try world.save("a", 1)
        let old = unwrap(try world.item(path("a"))).change
        try world.save("a", 2)
        try world.change(CreateShareLink(token, to: path("a"), in: world.drive, by: ada))
        let item = unwrap(try world.item(path("a")))
        let cases: [(UserName, VersionID, DriveRefusal?)] = [
            (ada, old, .changed), (user("bob"), item.change, .noSuchItem), (ada, item.change, nil),
        ]
        for (mover, change, refusal) in cases {
            let outcome = try world.send(
                RevokeNestedShareLinks(
                    below: DriveItem(item.number, in: world.drive), by: mover,
                    beforeDeleting: change))
            let link = try world.query(ShareLinkQuery(token, in: ada.slot)).found
            expectEqual(outcome, refusal.map { .driveRefused($0) } ?? .nestedLinksRevoked(next: []))
            #expect((link == nil) == (refusal == nil))
        }
        try expectEqual(world.item(path("a"))?.change, item.change)
    }

    @Test(arguments: [
        ("f/g/a", "f/g/a", true), ("f", "f", true), ("f", "f/g", true), ("f", "f/g/a", true),
        ("f/g", "f", false), ("f", "b", false),
    ])
    func `a link that a move would miss keeps its source in place`(
        source: String, linked: String, stays: Bool
    ) throws {
        let world = try DriveWorld()
        for name in ["f/g/a", "b"] { try world.save(name, 1) }
        func link(_ number: UInt8) throws {
            try world.change(
                CreateShareLink(
                    UsersTests.token(number), to: path(linked), in: world.drive, by: ada))
        }
        let item = unwrap(try world.item(path(source)))
        try link(1)
        let revocation = RevokeNestedShareLinks(
            below: DriveItem(item.number, in: world.drive), by: ada, beforeDeleting: item.change)
        try expectEqual(world.send(revocation), .nestedLinksRevoked(next: []))
        let file = try world.item(path("f/g/a"))
        try link(2)
        if source != "f/g/a" { try expectEqual(world.item(path("f/g/a")), file) }
        let outcome = try world.send(
            DeleteItem(path(source), in: world.drive, by: ada, precondition: .change(item.change)))
        #expect((outcome == .driveRefused(.changed)) == stays)
        guard stays else { return }
        // The abandoned move has no effect on later links.
        let change = try world.item(path(source))?.change
        try link(3)
        try expectEqual(world.item(path(source))?.change, change)
    }

    @Test func `links below a moved folder are revoked page by page, and no others`() throws {
        let world = try DriveWorld()
        for number in 0..<250 {
            let name = "\(number % 2 == 0 ? "moved/deep" : "stays")/\(number)"
            try world.save(name, 1)
            try world.change(
                CreateShareLink(
                    UsersTests.token(UInt8(number)), to: path(name), in: world.drive, by: ada))
        }
        let moved = DriveItem(unwrap(try world.item(path("moved"))).number, in: world.drive)
        try expectEqual(world.send(RevokeNestedShareLinks(below: moved, by: ada)), .forbidden)
        try world.change(world.delete(path("moved")))
        try expectEqual(
            world.send(RevokeNestedShareLinks(below: moved, by: user("bob"))), .forbidden)
        var (start, pages) = ([UInt8](), 0)
        repeat {
            let outcome = try world.send(
                RevokeNestedShareLinks(below: moved, by: ada, start: start))
            guard case .nestedLinksRevoked(let next) = outcome else { throw DriveWorld.Refused() }
            (start, pages) = (next, pages + 1)
        } while !start.isEmpty
        #expect(pages > 1)
        for number in 0..<250 {
            let link = ShareLinkQuery(UsersTests.token(UInt8(number)), in: ada.slot)
            #expect(try (world.query(link).found == nil) == (number % 2 == 0))
        }
    }
}
