import Catalog
import Primitives
import TestSupport
import Testing

/// Sign-ins that a user approves in a browser on behalf of an app.
@Suite struct LoginApprovalTests {
    /// A sign-in whose approval is in the slot of `ada`.
    static let login = unwrap(
        TokenHash(
            sha256: [UInt8(ada.slot.rawValue >> 8), UInt8(ada.slot.rawValue & 0xff)]
                + [UInt8](repeating: 9, count: 30)))

    static var pendingSignIn: CreateUserSession {
        var create = CreateUserSession(
            user: ada, token: Self.login, label: "phone",
            lifetimeSeconds: LoginApproval.lifetimeSeconds, password: UsersTests.password.sha256)
        create.options.purpose = .pendingSession
        create.options.scope = .allFiles
        return create
    }

    static func claim(_ token: UInt8, _ login: TokenHash = Self.login) -> ClaimUserSession {
        ClaimUserSession(login, of: ada, token: UsersTests.token(token), lifetimeSeconds: 86_400)
    }

    private func session(_ token: TokenHash, _ world: DriveWorld) throws -> UserSession? {
        try world.query(UserSessionQuery(token, in: ada.slot)).found?.session
    }

    @Test func `a pending session authenticates nothing, and is claimed once`() throws {
        let world = try DriveWorld()
        try expectEqual(world.send(Self.pendingSignIn), .signedIn)
        try expectNil(self.session(Self.login, world))
        try expectEqual(world.send(Self.claim(1)), .sessionClaimed)
        try expectEqual(world.send(Self.claim(2)), .noPendingSession)
        let session = try #require(try self.session(UsersTests.token(1), world))
        #expect(session.label == "phone" && session.scope == .allFiles)
        expectEqual(session.expires, session.created + .seconds(86_400))
        try expectEqual(world.query(UserSessionsQuery(of: ada)).found, [session])
    }

    @Test func `a node can neither take over nor replace a usable session`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: UsersTests.signIn(1))
        try expectEqual(world.send(Self.claim(2, UsersTests.token(1))), .noPendingSession)
        try world.send(Self.pendingSignIn)
        try expectEqual(world.send(Self.claim(1)), .noPendingSession)
    }

    @Test func `a new password revokes a pending session`() throws {
        let world = try DriveWorld()
        try world.send(Self.pendingSignIn)
        try world.send(SetPassword(UsersTests.other, of: ada))
        try expectEqual(world.send(Self.claim(1)), .noPendingSession)
    }

    @Test func `the first approval wins, and expires with its session`() throws {
        let world = try DriveWorld()
        try world.send(Self.pendingSignIn)
        try expectEqual(world.send(ApproveLogin(Self.login, by: ada)), .loginApproved)
        try expectEqual(
            world.send(ApproveLogin(Self.login, by: user("bob"))), .approvedByAnotherUser)
        try expectEqual(world.query(LoginApprovalQuery(Self.login)).found?.user, ada)
        world.group.pass(.seconds(Int64(LoginApproval.lifetimeSeconds)))
        try expectEqual(world.send(Self.claim(1)), .noPendingSession)
        try world.expireRows()
        try expectNil(world.query(LoginApprovalQuery(Self.login)).found)
    }

    @Test func `a sign-in can't replace the session of another user in the slot`() throws {
        let world = try DriveWorld()
        let other = unwrap((0...).lazy.map { user("user\($0)") }.first { $0.slot == ada.slot })
        _ = try DriveWorld(world.group, owner: other)
        try world.send(Self.pendingSignIn)
        let signIn = CreateUserSession(
            user: other, token: Self.login, label: "", lifetimeSeconds: 60,
            password: UsersTests.password.sha256)
        try expectEqual(world.send(signIn), .signInRefused)
        try expectEqual(world.send(Self.claim(1)), .sessionClaimed)
    }
}
