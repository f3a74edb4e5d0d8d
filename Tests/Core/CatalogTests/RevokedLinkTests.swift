import Catalog
import OrderedStorage
import Primitives
import Testing

@Suite struct RevokedLinkTests {
    /// Returns a link that expires this many seconds after the group's first entry.
    private static func link(_ number: UInt64, expiresAfter seconds: Int64 = 3_600) -> RevokedLink {
        RevokedLink(expirySeconds: 1_000 + seconds, number: number)
    }

    private static func revoke(
        _ number: UInt64, expiresAfter seconds: Int64 = 3_600, in bucket: BucketName = photos
    ) -> RevokeLink {
        RevokeLink(bucket: bucket, link: Self.link(number, expiresAfter: seconds))
    }

    private static func links(_ group: CatalogGroup) throws -> BucketLinks {
        unwrap(try group.view.bucket(photos)).links
    }

    @Test func `revoking a link adds it to the bucket's list and changes the revision`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let fresh = try Self.links(group)
        #expect(fresh == BucketLinks(epoch: photosVersion))
        #expect(try group.send(Self.revoke(7)) == .linkRevoked)
        let changed = VersionID(index: group.index, ordinal: 0)
        #expect(
            try Self.links(group)
                == BucketLinks(epoch: fresh.epoch, revision: changed, revokedCount: 1))
        #expect(try group.send(Self.revoke(5)) == .linkRevoked)
        #expect(
            try group.view.answer(AnyQuery(RevokedLinksQuery(of: photos)))
                == .found(
                    AnyAnswer(
                        RevokedLinks(
                            links: try Self.links(group), revoked: [Self.link(5), Self.link(7)]),
                        to: RevokedLinksQuery.self)))
    }

    @Test func `revoking a link is idempotent`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(7))
        let before = try Self.links(group)
        #expect(try group.apply(operation: Self.revoke(7)) == .linkRevoked)
        #expect(try Self.links(group) == before)
    }

    @Test func `raising the epoch revokes all links and clears the list`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(7))
        let result = try group.send(RaiseLinkEpoch(of: photos))
        let epoch = VersionID(index: group.index, ordinal: 0)
        #expect(result == CommandResult(RaiseLinkEpoch.Outcome.linkEpochRaised(epoch)))
        #expect(try Self.links(group) == BucketLinks(epoch: epoch))
        #expect(try group.view.revokedLinks(of: photos, limit: 10).isEmpty)
    }

    @Test func `a recreated bucket never reuses an epoch`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(RaiseLinkEpoch(of: photos))
        let old = try Self.links(group)
        try group.send(Self.revoke(7))
        #expect(try group.send(DeleteBucket(photos)) == .bucketDeleted)
        #expect(try group.view.answer(AnyQuery(RevokedLinksQuery(of: photos))) == .noSuchBucket)
        #expect(try group.view.revokedLinks(of: photos, limit: 10).isEmpty)
        try group.send(create(photos))
        #expect(try Self.links(group).epoch > old.epoch)
        #expect(try Self.links(group).revokedCount == 0)
    }

    @Test func `expired links are dropped from the list, and others are kept`() throws {
        let group = try CatalogGroup.withBucket()
        for number in 0..<5 as Range<UInt64> {
            try group.send(Self.revoke(number, expiresAfter: 10))
        }
        try group.send(Self.revoke(9, expiresAfter: 100_000))
        group.pass(.seconds(10) + CatalogLimits.revokedLinkMargin)
        try group.open(client)
        try group.send(Self.revoke(10, expiresAfter: 100_000))
        #expect(try Self.links(group).revokedCount == 7, "an edge's clock may lag")
        group.pass(.seconds(1))
        try group.send(Self.revoke(11, expiresAfter: 100_000))
        let left = try group.view.revokedLinks(of: photos, limit: 10)
        #expect(left.map(\.number) == [9, 10, 11])
        #expect(try Self.links(group).revokedCount == 3)
        let before = try Self.links(group)
        #expect(try group.send(Self.revoke(12, expiresAfter: 5)) == .linkRevoked)
        #expect(try Self.links(group) == before, "the link has already expired")
    }

    @Test func `a clock that is ahead neither drops nor ignores a revocation`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(Self.revoke(1))
        group.jump(.seconds(400 * 86_400))
        try group.send(Self.revoke(2))
        #expect(try group.view.revokedLinks(of: photos, limit: 10).map(\.number) == [1, 2])
    }

    @Test func `a full list refuses more, until the epoch is raised`() throws {
        let group = try CatalogGroup.withBucket()
        let limit = UInt64(CatalogLimits.revokedLinksPerBucket)
        try group.apply((0..<limit).map { group.command(Self.revoke($0)) })
        #expect(try Self.links(group).revokedCount == limit)
        #expect(try group.send(Self.revoke(limit)) == .limitReached)
        #expect(try group.send(Self.revoke(0)) == .linkRevoked)
        try group.send(RaiseLinkEpoch(of: photos))
        #expect(try group.send(Self.revoke(limit)) == .linkRevoked)
    }

    @Test func `a missing bucket has no links`() throws {
        let group = try CatalogGroup.withBucket()
        let other = bucketName("other")
        try group.own([other.slot])
        #expect(try group.send(Self.revoke(1, in: other)) == .noSuchBucket)
        #expect(try group.send(RaiseLinkEpoch(of: other)) == .noSuchBucket)
        #expect(try group.view.answer(AnyQuery(RevokedLinksQuery(of: other))) == .noSuchBucket)
    }

    @Test func `revocation is accepted when disks are full`() {
        #expect(!Self.revoke(1).grows && !AnyCommand(RaiseLinkEpoch(of: photos)).grows)
    }
}
