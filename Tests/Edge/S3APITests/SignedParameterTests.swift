import Gateway
import HTTPSyntax
import S3API
import Testing

/// Headers that clients put into the query of a URL that they sign.
@Suite struct SignedParameterTests {
    private static let url =
        "/photos/a?x-amz-meta-a=b%20c&X-Amz-Acl=private&x-amz-checksum-crc32=AAAAAA%3D%3D"
        + "&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Expires=60&x-id=PutObject"

    @Test func `signed parameters count as headers, and those of the signature do not`() throws {
        let head = try #require(parsedHead("PUT", Self.url))
        let counted = try head.addingSignedParameters()
        #expect(counted.headers.text("x-amz-meta-a") == "b c")
        #expect(counted.headers.text("x-amz-acl") == "private")
        #expect(counted.headers.text("x-amz-checksum-crc32") == "AAAAAA==")
        #expect(counted.headers.count == head.headers.count + 3)
        #expect(Array(counted.path) == Array(head.path))
        // They are removed from the query, where a write would refuse them.
        let query = try S3Query(head.query, isPresigned: true)
        #expect(try S3Call(.put, path: head.path, query: query).route.name == "PutObject")
    }

    @Test func `a parameter and a header of one name must agree`() throws {
        let same = try #require(parsedHead("PUT", Self.url, [("x-amz-acl", "private")]))
        #expect(try same.addingSignedParameters().headers.all("x-amz-acl").count == 1)
        let other = try #require(parsedHead("PUT", Self.url, [("x-amz-acl", "public-read")]))
        #expect(
            code { try other.addingSignedParameters() }
                == "InvalidArgument")
    }

    @Test func `a parameter cannot inject headers`() throws {
        let head = try #require(parsedHead("PUT", "/photos/a?x-amz-meta-a=b%0D%0AX%3A1"))
        #expect(
            code { try head.addingSignedParameters() }
                == "InvalidArgument")
    }

    @Test func `parameters beyond the header limit are refused`() throws {
        let long = String(repeating: "a", count: 15_000)
        let headers = (0..<5).map { ("b\($0)", String(repeating: "b", count: 10_000)) }
        let head = try #require(parsedHead("PUT", "/photos/a?x-amz-meta-a=\(long)", headers))
        #expect(
            code { try head.addingSignedParameters() }
                == "InvalidArgument")
    }
}
