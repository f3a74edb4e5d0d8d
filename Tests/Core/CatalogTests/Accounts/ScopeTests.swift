import Catalog
import Primitives
import TestSupport
import Testing
import Wire

/// What limits a session, for every command: its scope, and the time since its sign-in.
@Suite struct ScopeTests {
    private static func subject(in value: Any) -> Subject? {
        let fields = Mirror(reflecting: value).children.map(\.value)
        return fields.compactMap { $0 as? Subject }.first
    }

    /// Returns a command with another scope, or `nil` if it has no subject.
    private static func limit(_ sample: AnyCommand, to scope: AccessScope) -> AnyCommand? {
        guard var subject = Self.subject(in: sample.command) else { return nil }
        let (bytes, old) = (sample.encoded, subject.encoded)
        subject.scope = scope
        let candidates = bytes.ranges(of: old).compactMap { range -> AnyCommand? in
            var changed = bytes
            changed.replaceSubrange(range, with: subject.encoded)
            return try? AnyCommand(decoding: changed)
        }
        let found: AnyCommand = unwrap(candidates.first { Self.subject(in: $0.command) == subject })
        return found
    }

    /// Returns the names of the commands that a scope allows, and checks that no other one runs.
    private static func commands(allowedTo role: DriveRole) throws -> Set<String> {
        let world = try DriveWorld()
        var allowed: Set<String> = []
        for sample in try CatalogFormatTests.operations() {
            guard let limited = Self.limit(sample, to: AccessScope(role)) else { continue }
            guard let refusal = limited.command.scopeRefusal else {
                allowed.insert("\(type(of: sample.command))")
                continue
            }
            if let slot = limited.slot, try world.group.view.ownership(of: slot) == nil {
                try world.group.own([slot])
            }
            try expectEqual(world.group.send(limited), refusal, "\(limited)")
        }
        return allowed
    }

    @Test func `a scope limits every command that has a subject`() throws {
        try expectEqual(Self.commands(allowedTo: .viewer), ["FenceWriter"])
        try expectEqual(
            Self.commands(allowedTo: .uploader),
            [
                "PutFile", "PutFiles", "OpenFileUpload", "CompleteFileUpload",
            ])
        let managers = try Self.commands(allowedTo: .manager)
        try expectEqual(
            managers.subtracting(Self.commands(allowedTo: .editor)),
            [
                "SetGrant", "CreateShareLink", "ChangeShareLink", "DeleteShareLink", "PurgeItem",
                "EmptyTrash", "DeleteFileVersions",
            ])
        let all = try CatalogFormatTests.operations().map(\.command).filter {
            Self.subject(in: $0) != nil
        }.map { "\(type(of: $0))" }
        expectEqual(
            Set(all).subtracting(managers),
            [
                "AnswerShare", "SetMounts", "ChangeFavorites", "CreateWebhook", "AdvanceWebhook",
                "RevokeShareLink", "ReleaseFinding", "RecordSharedCopy",
            ])
    }

    @Test func `a session for one folder revokes none of its user's links elsewhere`() throws {
        let world = try DriveWorld()
        let inside = try world.change(world.makeFolder(path("in"))).item.number
        let outside = try world.change(world.makeFolder(path("out"))).item.number
        let token = UsersTests.token(3)
        try world.change(CreateShareLink(token, to: path("out"), in: world.drive, by: ada))
        var session = Subject(ada)
        session.scope = AccessScope(.manager, on: DriveItem(inside, in: world.drive))
        try expectEqual(
            world.send(DeleteShareLink(token, in: world.drive, by: session)), .noSuchLink)
        try world.change(world.delete(path("out")))
        let deleted = DriveItem(outside, in: world.drive)
        try expectEqual(world.send(RevokeNestedShareLinks(below: deleted, by: session)), .forbidden)
        session.scope = AccessScope(.editor, on: DriveItem(.root, in: world.drive))
        #expect(try world.send(RevokeNestedShareLinks(below: deleted, by: session)) != .forbidden)
    }

    @Test func `an administrator's old session may propose only what any user's may`() throws {
        let world = try DriveWorld()
        try world.group.apply(operation: UsersTests.signIn(1))
        let found = unwrap(
            try world.query(UserSessionQuery(UsersTests.token(1), in: ada.slot)).found)
        func allowed(isAdministrator: Bool, age: Duration) throws -> [Bool] {
            var user = found.user
            user.isAdministrator = isAdministrator
            let proof = VerifiedCredential.session(
                SignedInUser(session: found.session, user: user), age: age)
            return try CatalogFormatTests.operations().map { $0.isAllowed(to: proof) }
        }
        for (seconds, isSame) in [(599, false), (600, true)] {
            let own = try allowed(isAdministrator: true, age: .seconds(seconds))
            let others = try allowed(isAdministrator: false, age: .seconds(seconds))
            expectEqual((own == others), isSame)
        }
    }
}
