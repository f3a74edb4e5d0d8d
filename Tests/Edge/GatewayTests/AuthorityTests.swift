import Catalog
import Gateway
import ObjectAccess
import Testing

@Suite struct AuthorityTests {
    @Test(arguments: ["GetObject", "PutObject", "DeleteBucket", "MakeLink"])
    func `a bucket and everything in it belong to its owner alone`(action: String) throws {
        let owner = try #require(OwnerID("ada"))
        let other = try #require(OwnerID("bob"))
        let bucket = try #require(BucketName("photos"))
        let object = ObjectName(bucket: bucket, key: try #require(ObjectKey("a")))
        for resource in [Authority.Resource.bucket(bucket), .object(object)] {
            #expect(resource.bucket == bucket)
            #expect(Authority.allows(Principal(owner), to: action, resource, ownedBy: owner))
            #expect(!Authority.allows(Principal(other), to: action, resource, ownedBy: owner))
        }
    }

    @Test func `other users need a role for S3 operations on a drive, and can never administer it`()
    {
        #expect(Authority.roleInDrives(for: "GetObject") == .viewer)
        #expect(Authority.roleInDrives(for: "PutObject") == .editor)
        #expect(Authority.roleInDrives(for: "DeleteBucket") == nil)
        #expect(Authority.roleInDrives(for: "PutBucketVersioning") == nil)
        #expect(Authority.roleInDrives(for: "MakeLink") == nil)
    }
}
