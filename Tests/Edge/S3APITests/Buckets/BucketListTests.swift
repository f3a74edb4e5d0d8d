import Catalog
import Formats
import Gateway
import Primitives
import S3API
import Testing

@Suite struct BucketListTests {
    private static let names = ["alpha", "beta-1", "beta-2", "gamma"]

    private static func page(_ query: String) throws -> (names: [String], next: String?) {
        let owner = try #require(OwnerID("ada"))
        let buckets = try self.names.map {
            Bucket(
                name: try #require(BucketName($0)), version: VersionID(rawValue: 1), owner: owner,
                created: Timestamp(milliseconds: 0), wrappedKey: [])
        }
        let request = try BucketListRequest(S3Query(Array(query.utf8)[...]))
        let root = try XMLElement.read(
            request: request.document(of: buckets, owner: owner, region: "here").bytes)
        let listed = root.first("Buckets")?.children.compactMap { $0.first("Name")?.text }
        return (try #require(listed), root.first("ContinuationToken")?.text)
    }

    @Test(arguments: [
        ("", names), ("prefix=beta", ["beta-1", "beta-2"]), ("prefix=delta", []),
        ("bucket-region=here", names), ("bucket-region=elsewhere", []),
        ("continuation-token=", names),
    ])
    func `buckets are listed by prefix and region`(query: String, expected: [String]) throws {
        let page = try Self.page(query)
        #expect(page.names == expected && page.next == nil)
    }

    @Test func `pagination returns every bucket`() throws {
        var (found, token): ([String], String?) = ([], "")
        while let next = token {
            let page = try Self.page("max-buckets=3&continuation-token=\(next)")
            found += page.names
            token = page.next
        }
        #expect(found == Self.names)
    }

    @Test(arguments: [
        "max-buckets=0", "max-buckets=10001", "max-buckets=x", "continuation-token=%25",
    ])
    func `invalid pagination parameters are refused`(query: String) {
        #expect(
            code {
                try BucketListRequest(S3Query(Array(query.utf8)[...]))
            } == "InvalidArgument")
    }

    @Test func `a name that looks like an IP address is recognized`() throws {
        #expect(try #require(BucketName("1.2.3.4")).isAddress)
        for name in ["1.2.3", "1.2.3.4.5", "1.2.3.400", "a.2.3.4"] {
            #expect(try !#require(BucketName(name)).isAddress)
        }
    }
}
