import Catalog
import Primitives
import Testing

@Suite struct AuthorityTests {
    private static func decide(_ action: S3Action, by user: String?, isDrive: Bool) throws
        -> BucketPermissions.Decision
    {
        let bucket = Bucket(
            name: try #require(BucketName("photos")), version: VersionID(position: 1),
            owner: try #require(OwnerID("ada")), created: Timestamp(milliseconds: 0),
            wrappedKey: [],
            isDrive: isDrive)
        var request = AccessRequest(action, ObjectKey("a"))
        request.user = user.flatMap { OwnerID($0) }
        return BucketPermissions(bucket).decide(request)
    }

    @Test func `a new bucket and everything in it belong to its owner alone`() throws {
        for action in S3Action.allCases {
            let decisions = try ["ada", "bob", nil].map {
                try Self.decide(action, by: $0, isDrive: false)
            }
            #expect(
                decisions[0] == .allowed && decisions.compactMap(\.denial).count == 2, "\(action)")
        }
    }

    @Test func `other users need a role for S3 operations on a drive, and can never administer it`()
        throws
    {
        #expect(try Self.decide(.getObject, by: "bob", isDrive: true) == .needsRole(.viewer))
        #expect(try Self.decide(.putObject, by: "bob", isDrive: true) == .needsRole(.editor))
        for action in [S3Action.deleteBucket, .putBucketVersioning, .manageSignedURLs] {
            #expect(try Self.decide(action, by: "bob", isDrive: true) == .denied(.ownerOnly))
        }
    }
}
