import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct ObjectLockTests {
    /// Returns a bucket with a default retention of ten days.
    private static func bucket(_ mode: ObjectRetention.Mode = .compliance) throws -> AgingBucket {
        try AgingBucket(
            .versioning(isEnabled: true),
            .objectLock(
                ObjectLockConfiguration(
                    defaultRetention: .init(mode: mode, count: 10, isInYears: false))))
    }

    private static func deletes(_ version: VersionID, in bucket: AgingBucket, bypasses: Bool = true)
        throws -> Bool
    {
        let command = DeleteVersion(
            bucket: photos, key: key("a"), version: VersionName(of: version),
            bypassesGovernance: bypasses)
        let isDeleted = try bucket.group.send(command) != .bucketRefused(.versionLocked)
        try expectEqual(
            (bucket.group.view.version(command.version, of: key("a"), in: photos) == nil), isDeleted
        )
        return isDeleted
    }

    private static func retention(_ mode: ObjectRetention.Mode, days: Int, _ bucket: AgingBucket)
        -> ChangeObject.Change
    {
        let now = bucket.group.time
        return .retention(
            ObjectRetention(mode, since: now, until: now + AgingBucket.day * days),
            bypassesGovernance: true)
    }

    @Test(arguments: ObjectRetention.Mode.allCases)
    func `only governance can be bypassed, and never a legal hold`(mode: ObjectRetention.Mode)
        throws
    {
        let bucket = try Self.bucket(mode)
        let (old, held) = try (
            bucket.store("a"), bucket.store("a", ObjectControls(hasLegalHold: true))
        )
        #expect(try !Self.deletes(old, in: bucket, bypasses: false))
        #expect(try Self.deletes(old, in: bucket) == (mode == .governance))
        try bucket.pass(days: 10)
        #expect(try Self.deletes(old, in: bucket, bypasses: false))
        #expect(try !Self.deletes(held, in: bucket))
    }

    @Test func `an upload that ends days after its start doesn't undercut the default`() throws {
        let bucket = try Self.bucket()
        let start = bucket.group.time
        let asked = ObjectRetention(.compliance, since: start, until: start + AgingBucket.day * 11)
        try bucket.pass(days: 6)
        let version = try bucket.store("a", ObjectControls(retention: asked))
        try bucket.pass(days: 9)
        #expect(try !Self.deletes(version, in: bucket))
        try bucket.pass(days: 1)
        #expect(try Self.deletes(version, in: bucket))
    }

    @Test func `compliance can only be extended`() throws {
        let bucket = try Self.bucket()
        let version = try bucket.store("a")
        let changes = [
            Self.retention(.compliance, days: 9, bucket),
            Self.retention(.governance, days: 11, bucket),
            .retention(nil, bypassesGovernance: true),
            Self.retention(.compliance, days: 11, bucket),
        ]
        try expectEqual(
            changes.map { try bucket.change("a", version, $0) }, [false, false, false, true])
    }

    @Test func `a locked version outlasts its bucket's settings and a full quota`() throws {
        let bucket = try Self.bucket()
        let (group, version) = (bucket.group, try bucket.store("a"))
        try expectEqual(
            group.send(ConfigureBucket(photos, .versioning(isEnabled: false))),
            .bucketRefused(.lockNeedsVersioning))
        try bucket.configure(.objectLock(ObjectLockConfiguration()))
        try group.send(SetBucketLimit(3, of: photos, ownedBy: alice, maxItems: 1))
        try expectEqual(group.send(put("a")), .quotaExceeded)
        try group.send(delete("a"))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketNotEmpty)
        #expect(try !Self.deletes(version, in: bucket))
    }

    @Test func `lifecycle waits for a lock, and then deletes`() throws {
        let bucket = try Self.bucket()
        try bucket.configure(
            .lifecycle([LifecycleRule(id: "r", expiration: .age(.zero), noncurrentAge: .zero)]))
        try bucket.store("a")
        let held = try bucket.store("b", ObjectControls(hasLegalHold: true))
        try bucket.pass(days: 9)
        try expectEqual(bucket.versions(), ["-a", "a", "-b", "b"])
        try bucket.pass(days: 2)
        try expectEqual(bucket.versions(), ["-b", "b"])
        try bucket.change("b", held, .legalHold(false))
        try bucket.pass(days: 0)
        try expectEqual(bucket.versions(), [])
    }

    @Test func `a clock that jumps ahead unlocks nothing, not even by an extension`() throws {
        let bucket = try Self.bucket()
        let version = try bucket.store("a")
        bucket.group.jump(AgingBucket.day * 365)
        try bucket.pass(days: 0)
        #expect(try !Self.deletes(version, in: bucket))
        #expect(try bucket.change("a", version, Self.retention(.compliance, days: 1, bucket)))
        try bucket.pass(days: 2)
        #expect(try !Self.deletes(version, in: bucket))
    }

    @Test func `a copy gets the default retention, and none of its source's controls`() throws {
        let bucket = try Self.bucket()
        let version = try bucket.store("a", ObjectControls(isPublic: true, hasLegalHold: true))
        try bucket.pass(days: 1)
        try bucket.group.send(copy("a", version, to: "b"))
        let now = bucket.group.time
        let retention = ObjectRetention(.compliance, since: now, until: now + AgingBucket.day * 10)
        try expectEqual(
            bucket.group.view.head(key("b"), in: photos)?.attributes.controls,
            ObjectControls(retention: retention))
    }
}
