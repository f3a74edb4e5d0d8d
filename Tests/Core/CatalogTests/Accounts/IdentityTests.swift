import Catalog
import Primitives
import TestSupport
import Testing

/// The rows of single sign-on. `SignOnTests` has the whole flows.
@Suite struct IdentityTests {
    private static let id = UsersTests.token(5)
    private static let link = LinkIdentity(
        Self.id, to: ada, proof: UsersTests.token(1), origin: .provider)

    static func claim(nonce: UInt8, attempt: UInt64 = 1) -> ClaimIdentity {
        let signIn = IdentityClaim.SignIn(
            nonce: UsersTests.token(nonce), attempt: attempt, session: UsersTests.token(200))
        return ClaimIdentity(Self.id, for: ada, replacing: nil, signIn: signIn)
    }

    static var samples: [AnyCommand] {
        let create = CreateIdentitySession(
            user: ada, identity: Self.id, token: UsersTests.token(6), lifetimeSeconds: 60,
            options: SessionOptions(), rights: MappedRights(isAdministrator: true))
        let revoke = RevokeIdentitySessions(
            of: ada, identity: Self.id, providerSession: nil, createdBy: Timestamp(milliseconds: 9))
        return [
            AnyCommand(Self.claim(nonce: 1)), AnyCommand(Self.link), AnyCommand(create),
            AnyCommand(ReviewIdentity(of: ada, maxAgeSeconds: 60, isProviderUp: true)),
            AnyCommand(revoke), AnyCommand(UnlinkIdentity(of: ada)),
        ]
    }

    @Test func `a nonce is spent once, and is not forgotten while its token is valid`() throws {
        let world = try DriveWorld()
        try world.group.own([AccountPolicy.slot])
        for nonce in 1...UInt8(IdentityClaim.maxSignIns) {
            try expectEqual(world.send(Self.claim(nonce: nonce)), .identityClaimed)
        }
        try expectEqual(world.send(Self.claim(nonce: 1)), .identityClaimed)
        try expectEqual(world.send(Self.claim(nonce: 1, attempt: 2)), .nonceSpent)
        try expectEqual(world.send(Self.claim(nonce: 101)), .limitReached)
        world.group.pass(.seconds(900))
        try expectEqual(world.send(Self.claim(nonce: 101)), .identityClaimed)
        try expectEqual(world.query(IdentityClaimQuery(UsersTests.token(200))).found, ada)
    }

    @Test func `no new user replaces a claim whose sign-in may still run`() throws {
        let world = try DriveWorld()
        try world.group.own([AccountPolicy.slot])
        try expectEqual(world.send(Self.claim(nonce: 1)), .identityClaimed)
        let second = ClaimIdentity(
            Self.id, for: user("ada-2"), replacing: ada, signIn: Self.claim(nonce: 2).signIn,
            isCreation: true)
        try expectEqual(world.send(second), .nameTaken)
        world.group.pass(.seconds(30))
        try expectEqual(world.send(second), .identityClaimed)
    }

    @Test func `no command gives a linked user a password`() throws {
        let world = try DriveWorld()
        try world.send(ChangeUser(ada, UserChanges(isAdministrator: true)))
        try world.group.apply(operation: UsersTests.signIn(1))
        try expectEqual(world.send(Self.link), .userChanged)
        let invite = InviteUser(ada, token: UsersTests.token(2), lifetimeSeconds: 60)
        try expectEqual(world.send(SetPassword(UsersTests.other, of: ada)), .passwordSet)
        // Only a local administrator keeps it, and a later promotion doesn't bring that back.
        try world.send(ChangeUser(ada, UserChanges(isAdministrator: false)))
        try world.send(ChangeUser(ada, UserChanges(isAdministrator: true)))
        try expectEqual(world.send(SetPassword(UsersTests.other, of: ada)), .hasIdentity)
        try expectEqual(world.send(invite), .hasIdentity)
        try expectNil(world.query(UserQuery(ada)).found?.password)
    }

    @Test func `unlinking revokes the sessions and keys of a local administrator too`() throws {
        let world = try DriveWorld()
        try world.send(ChangeUser(ada, UserChanges(isAdministrator: true)))
        try world.group.apply(operation: UsersTests.signIn(1))
        try world.send(Self.link)
        let before = try #require(try world.query(UserQuery(ada)).found)
        try world.send(UnlinkIdentity(of: ada))
        try expectNil(world.query(UserSessionQuery(UsersTests.token(1), in: ada.slot)).found)
        try expectEqual(world.query(UserQuery(ada)).found?.keyEpoch, before.keyEpoch + 1)
    }

    @Test func `the sign-in that takes a team away queues the entry for its log`() throws {
        let (world, crew) = (try DriveWorld(), user("crew"))
        try world.group.apply(operation: UsersTests.signIn(1))
        try world.send(Self.link)
        for teams in [[Membership(.editor, in: crew)], []] {
            var create = CreateIdentitySession(
                user: ada, identity: Self.id, token: UsersTests.token(6 + UInt8(teams.count)),
                lifetimeSeconds: 60, options: SessionOptions(),
                rights: MappedRights(isAdministrator: false, teams: teams))
            create.auditsTeams = true
            try world.send(create)
        }
        let queued = try world.group.view.queuedAudit(limit: 9)
        expectEqual(queued.map { "\($0.event.action) \($0.drive)" }, ["memberRemoved crew"])
    }

    @Test func `an outage of the provider extends the grace period by its length`() throws {
        let world = try DriveWorld()
        try world.send(ChangeUser(ada, UserChanges(isAdministrator: false)))
        try world.group.apply(operation: UsersTests.signIn(1))
        try world.send(Self.link)
        // The warning is due after 300 seconds, and the grace period has 100.
        let story: [(seconds: Int, isUp: Bool, state: String)] = [
            (290, true, "active"), (500, false, "active"), (0, true, "warned"),
            (60, false, "warned"), (500, false, "warned"), (0, true, "warned"),
            (30, true, "warned"), (11, false, "warned"), (0, true, "suspended"),
        ]
        for (number, step) in story.enumerated() {
            world.group.pass(.seconds(step.seconds))
            try world.send(ReviewIdentity(of: ada, maxAgeSeconds: 400, isProviderUp: step.isUp))
            let identity = try #require(try world.query(UserQuery(ada)).found?.identity)
            let state =
                identity.isSuspended ? "suspended" : identity.warned == nil ? "active" : "warned"
            expectEqual(state, step.state, "step \(number)")
        }
    }
}
