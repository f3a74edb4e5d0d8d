import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct TeamTests {
    private let bob = user("bob")
    private let design = user("design")

    private func member(_ role: DriveRole) -> Subject {
        var subject = Subject(self.bob)
        subject.teams = [Membership(role, in: self.design)]
        return subject
    }

    @Test func `a role in a team applies to the team's drives`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("plan")))
        try world.send(TransferDrive(world.drive, from: ada, to: self.design))
        func role(_ subject: Subject) throws -> DriveRole? {
            try world.query(ItemQuery(path("plan"), in: world.drive, for: subject)).found?.role
        }
        try expectNil(role(Subject(self.bob)))
        try expectNil(role(Subject(ada)))
        try expectEqual(role(self.member(.viewer)), .viewer)
        try expectEqual(role(self.member(.manager)), .manager)
        let delete = DeleteItem(path("plan"), in: world.drive, by: self.member(.viewer))
        try expectEqual(world.send(delete), .driveRefused(.forbidden))
        try world.change(DeleteItem(path("plan"), in: world.drive, by: self.member(.editor)))
    }

    @Test func `members can access items shared with their team`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a/plan"), createsParents: true))
        try world.change(
            SetGrant(.viewer, to: self.design, on: path("a"), in: world.drive, by: ada))
        let query = ItemQuery(path("a/plan"), in: world.drive, for: self.member(.manager))
        try expectEqual(world.query(query).found?.role, .viewer)
        try expectEqual(
            world.query(ItemQuery(path("a/plan"), in: world.drive, for: self.bob)), .absent)
    }

    @Test func `a scope restricts even the owner's session`()
        throws
    {
        let world = try DriveWorld()
        let folder = try world.change(world.put(path("a/b"), createsParents: true))
        try world.change(world.put(path("c")))
        var reader = Subject(ada)
        reader.scope = AccessScope(.viewer)
        try expectEqual(
            world.query(ItemQuery(path("c"), in: world.drive, for: reader)).found?.role, .viewer)
        try expectEqual(
            world.send(DeleteItem(path("c"), in: world.drive, by: reader)),
            .driveRefused(.forbidden))

        var one = Subject(ada)
        one.scope = AccessScope(.editor, on: DriveItem(folder.item.folder, in: world.drive))
        try expectEqual(world.query(ItemQuery(path("c"), in: world.drive, for: one)), .absent)
        let found = unwrap(try world.query(ItemQuery(path("a/b"), in: world.drive, for: one)).found)
        #expect(found.located.top == folder.item.folder && found.role == .editor)
        try expectEqual(
            world.send(
                MoveItem(path("a/b"), to: path("b"), in: world.drive, by: one)),
            .driveRefused(.noSuchItem))
    }

    @Test func `an uploader adds files to a folder without learning its contents`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("in/plan.txt"), createsParents: true))
        try world.change(
            SetGrant(.uploader, to: self.bob, on: path("in"), in: world.drive, by: ada))
        let folder = unwrap(try world.item(path("in"))).number
        for hidden in ["in", "in/plan.txt", "in/other", ""] {
            try expectEqual(
                world.query(ItemQuery(path(hidden), in: world.drive, for: self.bob)), .absent)
        }
        for name in ["new.txt", "plan.txt", "plan.txt"] {
            let stored = try world.change(
                world.put(path(name, from: folder), size: 7, by: self.bob))
            #expect(stored.role == .uploader && stored.folders.isEmpty)
        }
        // The existing file is unchanged, and each new one has its own name.
        try expectEqual(world.item(path("in/plan.txt"))?.bytes, 3)
        try expectEqual(world.children(folder).map(\.name.description).count, 4)
        for refused in ["plan.txt/x", "new/x"] {
            try expectEqual(
                world.send(world.put(path(refused, from: folder), by: self.bob)),
                .driveRefused(.noSuchItem))
        }
        try expectEqual(
            world.send(DeleteItem(path("in/new.txt"), in: world.drive, by: self.bob)),
            .driveRefused(.noSuchItem))
    }

    @Test func `an uploader's folders are reused or created, and a conflicting file is kept`()
        throws
    {
        let world = try DriveWorld()
        for name in ["in/seen/plan.txt", "in/file"] {
            try world.change(world.put(path(name), createsParents: true))
        }
        try world.change(
            SetGrant(.uploader, to: self.bob, on: path("in"), in: world.drive, by: ada))
        let folder = unwrap(try world.item(path("in"))).number
        for name in ["seen/plan.txt", "seen/a", "new/deep/a", "new/deep/b", "file/a", "file/b"] {
            let put = world.put(
                path(name, from: folder), size: 7, createsParents: true, by: self.bob)
            let stored = try world.change(put)
            #expect(stored.role == .uploader && stored.folders.isEmpty)
        }
        try expectEqual(world.item(path("in/seen/plan.txt"))?.bytes, 3)
        try expectEqual(world.item(path("in/seen"))?.sums?.files, 3)
        try expectEqual(world.item(path("in/new/deep/b"))?.bytes, 7)
        try expectEqual(world.item(path("in/file"))?.bytes, 3)
        let beside = try world.children(folder).first { $0.name.description.hasPrefix("file (") }
        expectEqual(beside?.sums?.files, 2)
        // A refusal doesn't reveal which folders exist.
        let long = String(repeating: "x/", count: CatalogLimits.itemDepth - 1)
        for name in [long + "x", "seen/" + long] {
            let put = world.put(path(name, from: folder), createsParents: true, by: self.bob)
            try expectEqual(world.send(put), .driveRefused(.noSuchItem))
        }
    }

    @Test func `the number of a file doesn't tell an uploader which folders are new`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("in/seen/x"), createsParents: true))
        try world.change(
            SetGrant(.uploader, to: self.bob, on: path("in"), in: world.drive, by: ada))
        let folder = unwrap(try world.item(path("in"))).number
        func step(to name: String) throws -> UInt64 {
            let before = try world.change(world.put(path("a", from: folder), by: self.bob))
            let put = world.put(path(name, from: folder), createsParents: true, by: self.bob)
            return try world.change(put).item.number.rawValue - before.item.number.rawValue
        }
        try expectEqual(step(to: "seen/a"), step(to: "new/a"))
        try expectEqual(step(to: "seen/seen/a"), step(to: "other/new/a"))
    }

    @Test func `an uploader who is also a viewer can still add files`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("in/seen/x"), createsParents: true))
        for (role, place) in [(DriveRole.uploader, "in"), (.viewer, "in/seen")] {
            try world.change(
                SetGrant(role, to: self.bob, on: path(place), in: world.drive, by: ada))
        }
        let seen = unwrap(try world.item(path("in/seen"))).number
        for _ in 0..<2 { try world.change(world.put(path("x", from: seen), by: self.bob)) }
        try expectEqual(world.children(seen).count, 3)
        let delete = DeleteItem(path("x", from: seen), in: world.drive, by: self.bob)
        try expectEqual(world.send(delete), .driveRefused(.forbidden))
    }

    @Test func `a shared implicit folder outlives its last file`() throws {
        let world = try DriveWorld()
        for name in ["plain", "shared"] {
            let put = world.put(path("\(name)/a"))
            try world.change(
                PutFile(
                    put.file, put.content, to: put.path, in: world.drive, by: ada,
                    missingFolders: .implicit))
        }
        try world.change(
            SetGrant(.viewer, to: self.bob, on: path("shared"), in: world.drive, by: ada))
        for name in ["plain", "shared"] {
            try world.change(
                DeleteItem(path("\(name)/a"), in: world.drive, by: ada, prunesImplicitParents: true)
            )
        }
        try expectNil(world.item(path("plain")))
        #expect(try world.item(path("shared")) != nil)
    }

    @Test func `each two-factor code can be used only once`() throws {
        let world = try DriveWorld()
        try world.send(SetTwoFactor(DriveSamples.twoFactor, of: ada))
        func signIn(_ proof: TwoFactorProof?, _ number: UInt8) throws
            -> CreateUserSession.Outcome
        {
            var create = CreateUserSession(
                user: ada, token: UsersTests.token(number), label: "", lifetimeSeconds: 60,
                password: UsersTests.password.sha256)
            create.options.proof = proof
            return try world.send(create)
        }
        try expectEqual(signIn(nil, 1), .signInRefused)
        try expectEqual(signIn(.code(step: 5), 2), .signedIn)
        try expectEqual(signIn(.code(step: 5), 3), .signInRefused)
        try expectEqual(signIn(.code(step: 4), 4), .signInRefused)
        try expectEqual(signIn(.code(step: 6), 5), .signedIn)
        try expectEqual(signIn(.recoveryCode(UsersTests.token(7)), 6), .signedIn)
        try expectEqual(signIn(.recoveryCode(UsersTests.token(7)), 7), .signInRefused)
    }

    @Test func `removing two-factor authentication ends the user's leases`() throws {
        let world = try DriveWorld()
        try world.send(SetTwoFactor(DriveSamples.twoFactor, of: ada))
        let applied = try world.group.apply([world.group.command(SetTwoFactor(nil, of: ada))])
        expectTrue(applied.invalidations.contains(.access(ada.drive)))
    }

    @Test func `a download may start over until it has had the whole file`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        var create = CreateShareLink(UsersTests.token(1), to: path("a"), in: world.drive, by: ada)
        create.options.maxDownloads = 1
        try world.change(create)
        let steps: [CountDownload.Step] = [
            .start(lengthBytes: 100), .refund(unsentBytes: 90), .start(lengthBytes: 100),
            .start(lengthBytes: 1),
        ]
        let outcomes = try steps.map { step in
            try world.send(
                CountDownload(
                    step, of: DownloadTicket(1, content: 1), sizeBytes: 100, by: create.token,
                    in: ada.slot)) == .downloadCounted
        }
        expectEqual(outcomes, [true, true, true, false])
    }

    @Test func `an uploader's files of one name are numbered from 2, whatever is taken`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("in/a.txt"), createsParents: true))
        let folder = unwrap(try world.item(path("in"))).number
        var sender = Subject(ada)
        sender.scope = AccessScope(.uploader, on: DriveItem(folder, in: world.drive))
        func send(_ name: String) throws {
            let put = world.put(path(name, from: folder))
            try world.change(
                PutFile(put.file, put.content, to: put.path, in: put.drive, by: sender))
        }
        for _ in 2...11 { try send("a.txt") }
        let names = try world.children(folder).map(\.name.description)
        expectEqual(Set(names), Set(["a.txt"] + (2...11).map { "a (\($0)).txt" }))
        for power in 4...20 { try send("a (\(1 << power)).txt") }
        try send("a.txt")
        try expectEqual(world.children(folder).count, 11 + 17 + 1)
    }

    @Test func `a link enforces its download limit`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        var create = CreateShareLink(UsersTests.token(1), to: path("a"), in: world.drive, by: ada)
        create.options.maxDownloads = 2
        try world.change(create)
        func count(_ ticket: UInt64, _ step: CountDownload.Step, content: UInt64 = 7) throws -> Bool
        {
            try world.send(
                CountDownload(
                    step, of: DownloadTicket(ticket, content: content), sizeBytes: 100,
                    by: UsersTests.token(1), in: ada.slot)) == .downloadCounted
        }
        #expect(try count(1, .start(lengthBytes: 100)))
        #expect(try count(1, .resume(lengthBytes: 60)))
        #expect(try count(2, .start(lengthBytes: 100)))
        #expect(try !count(3, .start(lengthBytes: 100)))
        #expect(try !count(1, .start(lengthBytes: 1)))
        #expect(try !count(1, .resume(lengthBytes: 1), content: 8))
        #expect(try !count(1, .resume(lengthBytes: 41)))
        #expect(try count(1, .refund(unsentBytes: 10)))
        #expect(try count(1, .resume(lengthBytes: 41)))
        world.group.pass(.seconds(86_401))
        try world.group.open(client)
        #expect(try !count(2, .resume(lengthBytes: 1)))
    }
}
