import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct QueuedAuditTests {
    static let sample = QueuedAudit(
        slot: photos.slot, drive: ada.drive, position: 9, ordinal: 1,
        event: DriveSamples.auditEntry(by: ada))

    /// The older commands that have gained fields for auditing and preconditions.
    static var carriers: [AnyCommand] {
        let event = Self.sample.event
        let commands: [any Command] = [
            CreateBucket(name: photos, owner: alice, wrappedKey: [1], audit: [event]),
            ConfigureBucket(
                photos, .acl(isPublic: true), audit: [event], basis: BucketSettings().digest,
                furtherChanges: [.versioning(isEnabled: true)]),
            ChangeObject(
                bucket: photos, key: key("a"), version: VersionID(rawValue: 9), .legalHold(true),
                audit: event),
            DeleteVersion(
                bucket: photos, key: key("a"), version: .null, bypassesGovernance: true,
                audit: event),
            ReviewIdentity(of: ada, maxAgeSeconds: 60, isProviderUp: true, auditsTeams: true),
        ]
        return commands.map(AnyCommand.init)
    }

    static var deletion: CatalogCommand {
        var command = CatalogCommand(TransferBucket(photos, from: ada, to: nil))
        let success = CommandResult(TransferBucket.Outcome.bucketTransferred)
        command.audit = CommandAudit([Self.sample], on: success)
        return command
    }

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.world.group.own([photos.slot])
        try self.world.group.send(create(photos, owner: ada.owner))
    }

    @Test func `entries outlive their bucket, and a repeated delivery adds none`() throws {
        let (group, event) = (self.world.group, Self.sample.event)
        try group.send(ConfigureBucket(photos, .acl(isPublic: true), audit: [event, event]))
        try group.send(DeleteBucket(photos))
        let queued = try group.view.queuedAudit(limit: 9)
        for _ in 0..<2 { try group.send(DeliverAudit(queued, to: ada.drive)) }
        let log = unwrap(try self.world.query(AuditQuery(of: ada.drive, for: ada, limit: 9)).found)
        expectEqual(log.items.count { $0.name == event.name }, 2)
        try group.send(ConfirmAudit(queued, of: photos.slot))
        try expectEqual(group.view.queuedAudit(limit: 9), [])
    }

    @Test(arguments: [false, true])
    func `a repeated command records once, and a refused one nothing`(exists: Bool) throws {
        let group = self.world.group
        if !exists { try group.send(DeleteBucket(photos)) }
        try group.apply([Self.deletion, Self.deletion])
        try expectEqual(group.view.queuedAudit(limit: 9), exists ? [Self.sample] : [])
    }

    @Test func `an owner's full queue refuses changes, and summarizes revocations`() throws {
        let (group, second, foreign) = (self.world.group, user("two").drive, user("other").drive)
        try group.own([second.slot, foreign.slot].sorted())
        try group.send(create(second, owner: ada.owner))
        try group.send(create(foreign, owner: user("bob").owner))
        var details: AuditDetails = [:]
        for key in AuditDetails.Key.allCases { details[key] = String(repeating: "x", count: 1_024) }
        let event = AuditEntry(
            .bucketChanged, by: ada, from: .provider, at: group.time, name: "a", details: details)
        func set(_ bucket: BucketName, isPublic: Bool = true) throws -> Bool {
            let change = ConfigureBucket(bucket, .acl(isPublic: isPublic), audit: [event])
            return try group.send(change) == .bucketConfigured
        }
        let accepted = try (0..<500).count { _ in try set(photos) }
        expectTrue((400..<450).contains(accepted))
        try expectEqual([set(second), set(foreign)], [false, true])
        try expectEqual(group.view.bucket(second)?.settings.isListable, false)
        for _ in 0..<3 { expectTrue(try set(photos, isPublic: false)) }
        let queued = try group.view.queuedAudit(limit: 999).filter { $0.drive == ada.drive }
        expectEqual(queued.count, accepted + 1)
        expectEqual(queued.count { $0.event.details[.omitted] == "2" }, 1)
        // The summary grows between its delivery and the confirmation.
        for _ in 0..<2 {
            let summary = try group.view.queuedAudit(limit: 999).filter { $0.ordinal == .max }
            try group.send(DeliverAudit(summary, to: ada.drive))
            group.pass(.seconds(1))
            expectTrue(try set(photos, isPublic: false))
        }
        let log = unwrap(try self.world.query(AuditQuery(of: ada.drive, for: ada, limit: 9)).found)
        expectEqual(log.items.compactMap { $0.details[.omitted] }, ["3"])
        try group.send(ConfirmAudit(Array(queued.prefix(2)), of: photos.slot))
        expectTrue(try set(second))
    }

    @Test func `if one of its changes is refused, a command changes and records nothing`() throws {
        let group = self.world.group
        var command = ConfigureBucket(
            photos, .publicAccessBlock(.all), audit: [Self.sample.event],
            basis: BucketSettings().digest, furtherChanges: [.acl(isPublic: true)])
        try expectEqual(group.send(command), .bucketRefused(.publicAccessBlocked))
        command.furtherChanges = []
        try expectEqual(group.send(command), .bucketConfigured)
        try expectEqual(group.send(command), .bucketRefused(.settingsChanged))
        try expectEqual(group.view.queuedAudit(limit: 9).count, 1)
    }
}
