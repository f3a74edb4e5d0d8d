import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct RevokedURLTests {
    /// Returns a signed URL that expires this many seconds after the group's first entry.
    private static func url(_ number: UInt64, expiresAfter seconds: Int64 = 3_600) -> RevokedURL {
        RevokedURL(expirySeconds: 1_000 + seconds, number: number)
    }

    private static func revoke(
        _ number: UInt64, expiresAfter seconds: Int64 = 3_600, in bucket: BucketName = photos
    ) -> RevokeSignedURL {
        RevokeSignedURL(bucket: bucket, url: Self.url(number, expiresAfter: seconds))
    }

    private static func revocations(_ group: CatalogGroup) throws -> URLRevocationState {
        unwrap(try group.view.bucket(photos)).revocations
    }

    @Test func `revoking a signed URL adds it to the bucket's list and changes the revision`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let fresh = try Self.revocations(group)
        expectEqual(fresh, URLRevocationState(epoch: photosVersion))
        try expectEqual(group.send(Self.revoke(7)), .urlRevoked)
        let changed = VersionID(index: group.index, ordinal: 0)
        try expectEqual(
            Self.revocations(group),
            URLRevocationState(epoch: fresh.epoch, revision: changed, revokedCount: 1))
        try expectEqual(group.send(Self.revoke(5)), .urlRevoked)
        try expectEqual(
            group.view.answer(AnyQuery(RevokedURLsQuery(of: photos))),
            .found(
                AnyAnswer(
                    RevokedURLs(
                        revocations: try Self.revocations(group),
                        revoked: [Self.url(5), Self.url(7)]),
                    to: RevokedURLsQuery.self)))
    }

    @Test func `revoking a signed URL is idempotent`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(7))
        let before = try Self.revocations(group)
        try expectEqual(group.apply(operation: Self.revoke(7)), .urlRevoked)
        try expectEqual(Self.revocations(group), before)
    }

    @Test func `raising the epoch revokes all signed URLs and clears the list`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(7))
        let result = try group.send(RaiseURLEpoch(of: photos))
        let epoch = VersionID(index: group.index, ordinal: 0)
        expectEqual(result, CommandResult(RaiseURLEpoch.Outcome.urlEpochRaised(epoch)))
        try expectEqual(Self.revocations(group), URLRevocationState(epoch: epoch))
        #expect(try group.view.revokedURLs(of: photos, limit: 10).isEmpty)
    }

    @Test func `a recreated bucket never reuses an epoch`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(RaiseURLEpoch(of: photos))
        let old = try Self.revocations(group)
        try group.send(Self.revoke(7))
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
        try expectEqual(group.view.answer(AnyQuery(RevokedURLsQuery(of: photos))), .noSuchBucket)
        #expect(try group.view.revokedURLs(of: photos, limit: 10).isEmpty)
        try group.send(create(photos))
        #expect(try Self.revocations(group).epoch > old.epoch)
        try expectEqual(Self.revocations(group).revokedCount, 0)
    }

    @Test func `expired signed URLs are dropped from the list, and others are kept`() throws {
        let group = try CatalogGroup.withBucket()
        for number in 0..<5 as Range<UInt64> {
            try group.send(Self.revoke(number, expiresAfter: 10))
        }
        try group.send(Self.revoke(9, expiresAfter: 100_000))
        group.pass(.seconds(10) + CatalogLimits.revokedURLMargin)
        try group.open(client)
        try group.send(Self.revoke(10, expiresAfter: 100_000))
        try expectEqual(Self.revocations(group).revokedCount, 7, "an edge's clock may lag")
        group.pass(.seconds(1))
        try group.send(Self.revoke(11, expiresAfter: 100_000))
        let left = try group.view.revokedURLs(of: photos, limit: 10)
        expectEqual(left.map(\.number), [9, 10, 11])
        try expectEqual(Self.revocations(group).revokedCount, 3)
        let before = try Self.revocations(group)
        try expectEqual(group.send(Self.revoke(12, expiresAfter: 5)), .urlRevoked)
        try expectEqual(Self.revocations(group), before, "the URL has already expired")
    }

    @Test func `a clock that is ahead neither drops nor ignores a revocation`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(1))
        group.jump(.seconds(400 * 86_400))
        try group.send(Self.revoke(2))
        try expectEqual(group.view.revokedURLs(of: photos, limit: 10).map(\.number), [1, 2])
    }

    @Test func `a full list refuses more, until the epoch is raised`() throws {
        let group = try CatalogGroup.withBucket()
        let limit = UInt64(CatalogLimits.revokedURLsPerBucket)
        try group.apply((0..<limit).map { group.command(Self.revoke($0)) })
        #expect(try Self.revocations(group).revokedCount == limit)
        try expectEqual(group.send(Self.revoke(limit)), .limitReached)
        try expectEqual(group.send(Self.revoke(0)), .urlRevoked)
        try group.send(RaiseURLEpoch(of: photos))
        try expectEqual(group.send(Self.revoke(limit)), .urlRevoked)
    }

    @Test func `a missing bucket has no signed URLs`() throws {
        let group = try CatalogGroup.withBucket()
        let other = bucketName("other")
        try group.own([other.slot])
        try expectEqual(group.send(Self.revoke(1, in: other)), .noSuchBucket)
        try expectEqual(group.send(RaiseURLEpoch(of: other)), .noSuchBucket)
        try expectEqual(group.view.answer(AnyQuery(RevokedURLsQuery(of: other))), .noSuchBucket)
    }

    @Test func `revocation is accepted when disks are full`() {
        #expect(!Self.revoke(1).grows && !AnyCommand(RaiseURLEpoch(of: photos)).grows)
    }
}
