import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct UsersTests {
    static let password = PasswordRecord(
        salt: [1, 2], costBits: 4, sha256: Array(repeating: 7, count: 32))
    static let other = PasswordRecord(
        salt: [3], costBits: 4, sha256: Array(repeating: 8, count: 32))

    static func token(_ number: UInt8) -> TokenHash {
        unwrap(TokenHash(sha256: Array(repeating: number, count: 32)))
    }

    static func signIn(_ number: UInt8, seconds: UInt32 = 3_600) -> AnyCommand {
        AnyCommand(
            CreateUserSession(
                user: ada, token: Self.token(number), label: "laptop", lifetimeSeconds: seconds,
                password: Self.password.sha256))
    }

    private static func disable(_ isDisabled: Bool) -> ChangeUser {
        var changes = UserChanges()
        changes.isDisabled = isDisabled
        return ChangeUser(ada, changes)
    }

    private func isSignedIn(_ number: UInt8, _ world: DriveWorld) throws -> Bool {
        try world.query(UserSessionQuery(Self.token(number), in: ada.slot)).found != nil
    }

    @Test func `names are unique across users, drives and buckets`() throws {
        let world = try DriveWorld()
        let create = CreateUser(
            name: ada, isAdministrator: true, password: Self.other, wrappedKey: [1])
        try expectEqual(world.send(create), .nameTaken)
        let repeated = CreateUser(
            name: ada, isAdministrator: true, password: Self.password, wrappedKey: [1, 2, 3])
        try expectEqual(world.send(repeated), .userCreated)
        let group = try CatalogGroup.withBucket()
        let taken = CreateUser(
            name: user("photos"), isAdministrator: false, password: nil, wrappedKey: [1])
        try expectEqual(group.send(AnyCommand(taken))?.outcome(of: CreateUser.self), .nameTaken)
    }

    @Test(arguments: [
        "ab", "Ada", "a_b", "-ab", "a..b", "ada.", "10.0.0.1", "remote.php", "ada ",
        String(repeating: "a", count: 41),
    ])
    func `a user name must be valid in paths and host names`(text: String) {
        expectNil(UserName(text))
    }

    @Test func `a session can expire, be revoked, or be suspended with its user`() throws {
        let world = try DriveWorld()
        for number in 1...3 as ClosedRange<UInt8> {
            try expectEqual(
                world.group.apply(
                    operation: Self.signIn(number, seconds: number == 1 ? 5 : 3_600)),
                .init(CreateUserSession.Outcome.signedIn))
        }
        #expect(try self.isSignedIn(1, world))
        world.group.pass(.seconds(5))
        try world.expireRows()
        #expect(try !self.isSignedIn(1, world) && self.isSignedIn(2, world))
        try expectEqual(world.send(RevokeUserSession(Self.token(2), of: ada)), .sessionRevoked)
        try expectEqual(world.send(RevokeUserSession(Self.token(2), of: ada)), .noSuchSession)
        #expect(try !self.isSignedIn(2, world) && self.isSignedIn(3, world))
        try expectEqual(world.send(Self.disable(true)), .userChanged)
        #expect(try !self.isSignedIn(3, world))
        try expectEqual(
            world.group.apply(operation: Self.signIn(4)),
            .init(CreateUserSession.Outcome.signInRefused))
        // Enabling restores the suspended session, and not the revoked one.
        try expectEqual(world.send(Self.disable(false)), .userChanged)
        #expect(try !self.isSignedIn(2, world) && self.isSignedIn(3, world))
    }

    @Test func `a session that has ended says why, as long as it has its row`() throws {
        let world = try DriveWorld()
        func ends() throws -> [CredentialEnd?] {
            try [1, 2, 3].map {
                try world.query(EndedSessionQuery(Self.token($0), in: ada.slot)).found?.end
            }
        }
        try world.group.apply(operation: Self.signIn(1, seconds: 5))
        try world.group.apply(operation: Self.signIn(2))
        try expectEqual(ends(), [nil, nil, nil])
        world.group.pass(.seconds(5))
        try expectEqual(world.send(Self.disable(true)), .userChanged)
        try expectEqual(ends(), [.userDisabled, .userDisabled, nil])
        try expectEqual(world.send(Self.disable(false)), .userChanged)
        try expectEqual(ends(), [.expired, nil, nil])
        try expectEqual(world.send(RevokeUserSession(Self.token(2), of: ada)), .sessionRevoked)
        try expectEqual(ends(), [.expired, nil, nil])
    }

    @Test func `a session's lifetime counts from its last use`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: Self.signIn(1))
        let touch = TouchUserSession(Self.token(1), of: ada)
        for _ in 1...3 {
            world.group.pass(.seconds(3_000))
            try expectEqual(world.send(touch), .sessionTouched)
            try world.expireRows()
            #expect(try self.isSignedIn(1, world))
        }
        world.group.pass(.seconds(3_600))
        try expectEqual(world.send(touch), .noSuchSession)
        #expect(try !self.isSignedIn(1, world))
    }

    @Test func `reauthentication renews a session's sign-in, and revives no revoked one`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: Self.signIn(1))
        var again = CreateUserSession(
            user: ada, token: Self.token(1), label: "other", lifetimeSeconds: 9,
            password: Self.password.sha256)
        again.options.purpose = .reauthentication
        world.group.pass(.seconds(900))
        try expectEqual(world.send(again), .signedIn)
        let session = try #require(try world.query(UserSessionsQuery(of: ada)).found?.first)
        #expect(session.label == "laptop" && session.expires == session.created + .seconds(3_600))
        #expect(session.isRecentlyAuthenticated(at: session.created + .seconds(1_400)))
        try expectEqual(world.send(RevokeUserSession(Self.token(1), of: ada)), .sessionRevoked)
        try expectEqual(world.send(again), .signInRefused)
    }

    @Test func `a new password revokes all sessions and invalidates the old password`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: Self.signIn(1))
        try expectEqual(world.send(SetPassword(Self.other, of: ada)), .passwordSet)
        #expect(try !self.isSignedIn(1, world))
        try expectEqual(
            world.group.apply(operation: Self.signIn(2)),
            .init(CreateUserSession.Outcome.signInRefused))
    }

    @Test func `edges never receive the password verifier`() throws {
        let world = try DriveWorld()
        let user = unwrap(try world.query(UserQuery(ada)).found)
        expectEqual(user.password, Self.password)
        expectEqual(
            UserQuery.withoutSecrets(user).password,
            PasswordRecord(
                salt: [1, 2], costBits: 4, sha256: Array(repeating: 0, count: 32)))
    }

    @Test func `an invitation revokes the old password and can be used once`()
        throws
    {
        let world = try DriveWorld()
        try world.group.apply(operation: Self.signIn(1))
        let invite = InviteUser(ada, token: Self.token(5), lifetimeSeconds: 60)
        try expectEqual(world.send(invite), .userInvited)
        #expect(try !self.isSignedIn(1, world))
        try expectEqual(
            world.group.apply(operation: Self.signIn(2)),
            .init(CreateUserSession.Outcome.signInRefused))
        func accept(_ token: UInt8, _ password: PasswordRecord) throws -> CommandResult? {
            try world.group.apply(
                operation: AnyCommand(
                    AcceptInvitation(Self.token(token), of: ada, password: password)))
        }
        let (set, expired) = (
            CommandResult(AcceptInvitation.Outcome.passwordSet),
            CommandResult(AcceptInvitation.Outcome.invitationExpired)
        )
        try expectEqual(accept(6, Self.password), expired)
        try expectEqual(accept(5, Self.password), set)
        // A retry succeeds, but a different password is refused.
        try expectEqual(accept(5, Self.password), set)
        try expectEqual(accept(5, Self.other), expired)
        try world.group.apply(operation: Self.signIn(3))
        #expect(try self.isSignedIn(3, world))

        try expectEqual(world.send(invite), .userInvited)
        world.group.pass(.seconds(60))
        try expectEqual(accept(5, Self.other), expired)
    }

    @Test func `removing a user transfers or deletes their drive`() throws {
        let world = try DriveWorld()
        let file = try world.change(world.put(path("a/b"), createsParents: true)).item
        let bob = user("bob")
        try expectEqual(world.send(RemoveUser(ada, newOwner: bob)), .userRemoved)
        try expectNil(world.item(path("a/b")))
        let found = try world.query(ItemQuery(path("a/b"), in: world.drive, for: bob)).found
        #expect(found?.item == file && found?.role == .manager)
        try expectEqual(world.group.view.shareNotices(limit: 9).map(\.recipient), [bob])
        // A second removal leaves the new owner's drive alone.
        try expectEqual(world.send(RemoveUser(ada, newOwner: nil)), .userRemoved)
        // The new owner is removed too.
        let eve = user("eve")
        try expectEqual(
            world.send(TransferDrive(world.drive, from: bob, to: eve)), .driveTransferred)
        try expectEqual(world.query(ItemQuery(path("a/b"), in: world.drive, for: bob)), .absent)
        #expect(try world.query(ItemQuery(path("a/b"), in: world.drive, for: eve)).found != nil)
        // The name is never reused.
        let create = CreateUser(
            name: ada, isAdministrator: false, password: Self.password, wrappedKey: [9])
        try expectEqual(world.send(create), .nameTaken)

        let other = try DriveWorld()
        for number in 0..<300 {
            try other.change(other.put(path("a/\(number)"), createsParents: true))
        }
        try expectEqual(other.send(RemoveUser(ada, newOwner: nil)), .userRemoved)
        try expectNil(other.item(path("")))
        try other.expireRows()
        try expectEqual(other.group.manifestCount(of: other.drive), 0)
    }
}
