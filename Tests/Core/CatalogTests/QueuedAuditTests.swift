import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct QueuedAuditTests {
    static let sample = QueuedAudit(
        bucket: photos, drive: ada.drive, position: 9, ordinal: 1,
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
        ]
        return commands.map(AnyCommand.init)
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
        try group.send(ConfirmAudit(queued, of: photos))
        try expectEqual(group.view.queuedAudit(limit: 9), [])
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
