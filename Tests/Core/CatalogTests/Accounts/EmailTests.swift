import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct EmailTests {
    static let address = unwrap(EmailAddress("ada@example.org"))

    static func change(_ email: String, confirms: Bool = false) -> ChangeUser {
        var changes = UserChanges()
        changes.email = email
        changes.confirmsEmail = confirms
        return ChangeUser(ada, changes)
    }

    @Test(arguments: ["", "ada", "@example.org", "ada@", "a@b@c", "a b@c", "a@b\n"])
    func `an address has two parts and no spaces`(text: String) {
        expectNil(EmailAddress(text))
    }

    @Test func `an address stays confirmed until more than its case changes`() throws {
        let world = try DriveWorld()
        for (change, expected) in [
            (Self.change("ada@example.org"), nil),
            (Self.change("ada@example.org", confirms: true), Self.address),
            (Self.change("Ada@Example.org"), Self.address), (Self.change("bob@example.org"), nil),
            (Self.change("ada@example.org"), nil),
        ] {
            try world.send(change)
            try expectEqual(world.query(UserQuery(ada)).found?.confirmedEmail, expected)
        }
    }

    @Test func `only one of two concurrent claims succeeds`() throws {
        let world = try DriveWorld()
        try world.group.own([Self.address.slot])
        let (bob, first) = (user("bob"), ClaimEmail(Self.address, for: ada, replacing: nil))
        try expectEqual(world.send(first), .emailClaimed)
        try expectEqual(world.send(ClaimEmail(Self.address, for: bob, replacing: nil)), .nameTaken)
        try expectEqual(world.send(first), .emailClaimed)
        try expectEqual(
            world.send(ClaimEmail(Self.address, for: bob, replacing: ada)), .emailClaimed)
        try expectEqual(world.query(EmailClaimQuery(Self.address)).found, bob)
    }

    @Test func `the leader doesn't let users confirm their own address`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: UsersTests.signIn(1))
        let found = unwrap(
            try world.query(UserSessionQuery(UsersTests.token(1), in: ada.slot)).found)
        var user = found.user
        user.isAdministrator = false
        let proof = VerifiedCredential.session(
            SignedInUser(session: found.session, user: user), age: .zero)
        #expect(Self.change("ada@example.org").isAllowed(to: proof))
        #expect(!Self.change("ada@example.org", confirms: true).isAllowed(to: proof))
        #expect(!ClaimEmail(Self.address, for: ada, replacing: nil).isAllowed(to: proof))
    }
}
