import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct SharingTests {
    private let bob = user("bob")

    private func grant(
        _ role: DriveRole?, on path: ItemPath, _ world: DriveWorld, by user: UserName = ada,
        to recipient: UserName? = nil
    ) -> SetGrant {
        SetGrant(role, to: recipient ?? self.bob, on: path, in: world.drive, by: user)
    }

    private func find(
        _ path: ItemPath, _ world: DriveWorld, version: VersionID? = nil
    ) throws -> QueryResult<FoundItem> {
        try world.query(ItemQuery(path, version: version, in: world.drive, for: self.bob))
    }

    @Test func `a role applies to a folder and its descendants, and to nothing else`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("secret/plans/a"), createsParents: true))
        try world.change(world.put(path("secret/b")))
        let plans = unwrap(try world.item(path("secret/plans"))).number
        try expectEqual(self.find(path("secret/plans/a"), world), .absent)
        try world.change(self.grant(.viewer, on: path("secret/plans"), world))

        let found = unwrap(try self.find(path("secret/plans/a"), world).found)
        expectEqual(found.role, .viewer)
        // The names of the ancestors stay hidden.
        #expect(found.located.top == plans && found.located.folders.isEmpty)
        for hidden in ["", "secret", "secret/b", "secret/none"] {
            try expectEqual(self.find(path(hidden), world), .absent, "\(hidden)")
        }
        try expectEqual(
            world.send(world.put(path("secret/plans/c"), by: self.bob)), .driveRefused(.forbidden))
        try expectEqual(
            world.send(world.put(path("secret/c"), by: self.bob)), .driveRefused(.noSuchItem))

        try world.change(self.grant(.editor, on: path("secret/plans"), world))
        try world.change(world.put(path("secret/plans/c"), by: self.bob))
        let delete = DeleteItem(path("secret/plans/a"), in: world.drive, by: self.bob)
        try world.change(delete)
        // Deleting the shared folder itself requires a role on its parent.
        let deleteFolder = DeleteItem(path("secret/plans"), in: world.drive, by: self.bob)
        try expectEqual(world.send(deleteFolder), .driveRefused(.forbidden))
        let takeAway = MoveItem(
            path("secret/plans/c"), to: path("secret/c"), in: world.drive, by: self.bob)
        try expectEqual(world.send(takeAway), .driveRefused(.noSuchItem))

        try world.change(self.grant(nil, on: path("secret/plans"), world))
        try expectEqual(self.find(path("secret/plans/c"), world), .absent)
    }

    @Test func `history from before a user got access is hidden from them`()
        throws
    {
        let world = try DriveWorld()
        let first = try world.change(world.put(path("a/old"), createsParents: true)).item
        let letter = try world.change(world.put(path("a/letter"))).item
        let since = unwrap(try world.item(path("a"))).change
        try world.change(world.put(path("a/letter"), size: 5))
        try world.change(world.delete(path("a/old")))
        world.group.pass(.seconds(1))
        try world.change(self.grant(.editor, on: path("a"), world))
        world.group.pass(.seconds(1))
        let trash = TrashQuery(of: world.drive, for: self.bob)
        try expectEqual(world.query(trash).found?.items, [])
        try expectEqual(self.find(ItemPath(from: first.number), world), .absent)
        let version = unwrap(letter.file).head.version
        try expectEqual(self.find(path("a/letter"), world, version: version), .absent)
        let changes = ItemChangesQuery(
            below: path("a"), since: since, in: world.drive, for: self.bob)
        try expectEqual(world.query(changes).found?.isComplete, false)
        let restore = MoveItem(
            ItemPath(from: first.number), to: path("a/old"), in: world.drive, by: self.bob)
        try expectEqual(world.send(restore), .driveRefused(.noSuchItem))

        try world.change(world.put(path("a/new")))
        try world.change(world.delete(path("a/new")))
        try expectEqual(world.query(trash).found?.items.map(\.item.name), [name("new")])
    }

    @Test func `only managers can share, and any recipient can leave`() throws {
        let world = try DriveWorld()
        let eve = user("eve")
        try world.change(world.put(path("a/b"), createsParents: true))
        try world.change(self.grant(.editor, on: path("a"), world))
        try expectEqual(
            world.send(self.grant(.viewer, on: path("a"), world, by: self.bob, to: eve)),
            .driveRefused(.forbidden))
        try expectEqual(
            world.send(self.grant(.viewer, on: path("a"), world, to: ada)), .driveRefused(.isOwner))
        try world.change(self.grant(.manager, on: path("a"), world))
        try world.change(self.grant(.viewer, on: path("a/b"), world, by: self.bob, to: eve))
        let grants = unwrap(
            try world.query(GrantsQuery(on: path("a/b"), in: world.drive, for: self.bob)).found)
        expectEqual(grants.map(\.recipient), [self.bob, eve])
        try expectEqual(
            world.query(GrantsQuery(on: path("a/b"), in: world.drive, for: eve)), .absent)
        try world.change(self.grant(nil, on: path("a/b"), world, by: eve, to: eve))
        try expectEqual(world.query(ItemQuery(path("a/b"), in: world.drive, for: eve)), .absent)
    }

    @Test func `a notice reaches the recipient once, and a late one changes nothing`() throws {
        let world = try DriveWorld()
        let other = try DriveWorld(owner: self.bob)
        try world.change(world.put(path("a")))
        try world.change(self.grant(.viewer, on: path("a"), world))
        let first = unwrap(try world.group.view.shareNotices(limit: 9).first)
        try world.change(self.grant(nil, on: path("a"), world))
        let last = unwrap(try world.group.view.shareNotices(limit: 9).first)
        #expect(first.role == .viewer && last.role == nil)
        func shares() throws -> [Share] {
            unwrap(try other.query(SharesQuery(with: self.bob)).found?.items)
        }
        try expectEqual(other.send(RecordShare(first)), .shareRecorded)
        try expectEqual(shares().map(\.revoked), [nil])
        try expectEqual(other.send(RecordShare(last)), .shareRecorded)
        try expectEqual(other.send(RecordShare(first)), .shareRecorded)
        #expect(try shares().allSatisfy { $0.revoked != nil } && shares().count == 1)
        try expectEqual(world.send(ConfirmNotice(first)), .noticeConfirmed)
        try expectEqual(world.group.view.shareNotices(limit: 9), [last])
        try expectEqual(world.send(ConfirmNotice(last)), .noticeConfirmed)
        try expectEqual(world.group.view.shareNotices(limit: 9), [])
        // Sync clients have 90 days to learn that they must remove their copies.
        other.group.pass(CatalogLimits.itemTombstoneLifetime)
        try other.group.open(client)
        try other.expireRows()
        try expectEqual(shares(), [])
    }

    @Test func `an expired grant stops working before its row is removed, then is revoked`() throws
    {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        var grant = self.grant(.viewer, on: path("a"), world)
        grant.expires = .value(world.group.time + .seconds(60))
        try world.change(grant)
        // A new role keeps the date.
        try world.change(self.grant(.editor, on: path("a"), world))
        try world.send(
            LockItem(
                .new(DriveSamples.lockToken, Lock.Options()), on: path("a"), in: world.drive,
                by: self.bob, seconds: 600))
        world.group.pass(.seconds(61))
        try world.change(world.put(path("b")))
        try expectEqual(self.find(path("a"), world), .absent)
        try expectEqual(world.send(world.put(path("a"))), .driveRefused(.locked))

        try world.expireRows()
        try world.change(world.put(path("a")))
        try expectEqual(
            world.query(GrantsQuery(on: nil, in: world.drive, for: ada)).found?.items, [])
        try expectEqual(world.group.view.shareNotices(limit: 9).map(\.role), [nil])
    }

    @Test func `the notice of an expiry supersedes that of the grant`() throws {
        let group = CatalogGroup()
        try group.own([ada.slot], versionFloor: 1_000)
        try group.open(client)
        let world = try DriveWorld(group)
        try world.change(world.put(path("a")))
        var grant = self.grant(.viewer, on: path("a"), world)
        grant.expires = .value(group.time + .seconds(60))
        try world.change(grant)
        let granted = unwrap(try group.view.shareNotices(limit: 9).first)
        group.pass(.seconds(61))
        try world.expireRows()
        #expect(unwrap(try group.view.shareNotices(limit: 9).first).change > granted.change)
    }

    @Test func `two grants together don't reveal a folder that neither does`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("top/secret/a"), createsParents: true))
        let file = try world.change(self.grant(.viewer, on: path("top/secret/a"), world)).item
        try world.change(DeleteItem(path("top/secret"), in: world.drive, by: ada))
        world.group.pass(.seconds(1))
        try world.change(self.grant(.viewer, on: path("top"), world))
        try expectEqual(self.find(ItemPath(from: file.number), world).found?.located.folders, [])
    }

    @Test func `managers can't extend their own access`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a/b"), createsParents: true))
        let end = world.group.time + .seconds(60)
        var grant = self.grant(.manager, on: path("a"), world)
        grant.expires = .value(end)
        try world.change(grant)
        for item in ["a", "a/b"] {
            var own = self.grant(.manager, on: path(item), world, by: self.bob)
            own.expires = NewSetting(nil)
            try world.change(own)
        }
        let grants = unwrap(try world.query(GrantsQuery(on: nil, in: world.drive, for: ada)).found)
        expectEqual(grants.map(\.grant.expires), [end, end])
    }

    @Test func `a link works until it expires or is revoked`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        func make(_ number: UInt8, seconds: UInt32?) throws {
            try world.change(
                CreateShareLink(
                    UsersTests.token(number), to: path("a"), in: world.drive, by: ada,
                    lifetimeSeconds: seconds))
        }
        func opens(_ number: UInt8) throws -> Bool {
            try world.query(ShareLinkQuery(UsersTests.token(number), in: ada.slot)).found != nil
        }
        try make(1, seconds: 60)
        try make(2, seconds: nil)
        #expect(try opens(1) && opens(2))
        world.group.pass(.seconds(60))
        try world.change(world.put(path("b")))
        #expect(try !opens(1) && opens(2))
        try world.expireRows()
        let links = ShareLinksQuery(to: path("a"), in: world.drive, for: ada)
        try expectEqual(world.query(links).found?.map(\.token), [UsersTests.token(2)])
        let all = AllShareLinksQuery(in: world.drive, for: ada)
        try expectEqual(world.query(all).found?.map(\.token), [UsersTests.token(2)])
        try expectEqual(world.query(AllShareLinksQuery(in: world.drive, for: self.bob)), .absent)
        let token = UsersTests.token(2)
        try expectEqual(
            world.send(DeleteShareLink(token, in: world.drive, by: self.bob)), .noSuchLink)
        try expectEqual(world.send(DeleteShareLink(token, in: world.drive, by: ada)), .linkDeleted)
        #expect(try !opens(2))
    }

    @Test func `changing a link keeps the settings that are omitted`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let token = UsersTests.token(1)
        try world.change(
            CreateShareLink(
                token, to: path("a"), in: world.drive, by: ada, label: "first",
                lifetimeSeconds: 60, password: UsersTests.password))
        func link() throws -> ShareLink? {
            try world.query(ShareLinkQuery(token, in: ada.slot)).found
        }
        var changes = ShareLinkChanges()
        changes.label = "second"
        changes.lifetimeSeconds = NewSetting.none
        changes.maxDownloads = .value(2)
        let change = ChangeShareLink(token, in: world.drive, by: ada, changes)
        let before = try #require(try link())
        try world.change(change)
        let after = try #require(try link())
        #expect(after.label == "second" && after.expires == nil && after.options.maxDownloads == 2)
        #expect(after.password == before.password && after.options.role == before.options.role)

        // The previous expiry no longer applies.
        world.group.pass(.seconds(60))
        try world.expireRows()
        try expectEqual(link(), after)
        changes = ShareLinkChanges()
        changes.password = NewSetting.none
        changes.lifetimeSeconds = .value(60)
        try world.change(ChangeShareLink(token, in: world.drive, by: ada, changes))
        try expectNil(link()?.password)
        world.group.pass(.seconds(60))
        try world.expireRows()
        try expectNil(link())
        try expectEqual(world.send(change), .driveRefused(.noSuchItem))
    }

    @Test func `only managers change a link, and only folders collect files`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a")))
        let token = UsersTests.token(1)
        try world.change(CreateShareLink(token, to: path("a"), in: world.drive, by: ada))
        try world.change(SetGrant(.editor, to: self.bob, on: path("a"), in: world.drive, by: ada))
        var changes = ShareLinkChanges()
        changes.role = .uploader
        func change(by user: UserName) throws -> DriveOutcome {
            try world.send(ChangeShareLink(token, in: world.drive, by: user, changes))
        }
        try expectEqual(change(by: self.bob), .driveRefused(.forbidden))
        try expectEqual(change(by: ada), .driveRefused(.wrongKind))
        changes.role = .editor
        try expectEqual(change(by: self.bob), .driveRefused(.forbidden))
        _ = try change(by: ada)
        try expectEqual(
            world.query(ShareLinkQuery(token, in: ada.slot)).found?.options.role, .editor)
    }
}
