import EdgeNode
import HTTPSyntax
import Testing

@Suite struct EdgeHostsTests {
    private static let hosts = EdgeHosts(
        domains: ["example.com", "S3.example.com"], isOwnName: { $0 == "files.example.org" })

    @Test(arguments: [
        ("127.0.0.1:9001", EdgeHosts.Meaning.edge), ("127.0.0.1", .edge), ("[::1]:9001", .edge),
        ("[fd00::7]", .edge), ("s3.example.com", .edge), ("s3.example.com.:9001", .edge),
        ("EXAMPLE.com", .edge), ("files.example.org", .edge), ("node-1:9001", .edge),
        ("photos.s3.example.com", .bucket("photos")),
        ("Photos.S3.example.com:9001", .bucket("photos")),
        ("my.photos.s3.example.com", .bucket("my.photos")), ("other.example.com", .bucket("other")),
        (".s3.example.com", .bucket("")),
        ("photos.s3.example.net", .unknown("photos.s3.example.net")),
        ("badexample.com", .unknown("badexample.com")),
        ("photos.files.example.org", .unknown("photos.files.example.org")),
    ])
    func `a host is the edge, a bucket of a known domain, or unknown`(
        host: String, meaning: EdgeHosts.Meaning
    ) {
        #expect(Self.hosts.meaning(of: Array(host.utf8)[...]) == meaning)
    }

    @Test func `a request without a host is for the edge`() {
        #expect(Self.hosts.meaning(of: nil) == .edge)
    }
}

@Suite struct EdgeDoorTests {
    private static func door(
        _ target: String, _ headers: String = "", namesBucket: Bool = false
    ) throws -> EdgeDoor {
        var parser = RequestParser()
        let text = Array("GET \(target) HTTP/1.1\r\nHost: a\r\n\(headers)\r\n".utf8)
        guard case .head(let head, _) = text.withUnsafeBytes({ parser.parse($0) }) else {
            throw HTTPRefusal.malformedRequestLine
        }
        return EdgeDoor(head, namesBucket: namesBucket)
    }

    @Test(arguments: [
        ("/", EdgeDoor.s3), ("/photos", .s3), ("/photos/f/a", .s3), ("/f/photos/a", .links),
        ("/f", .s3), ("/v1/me", .files), ("/ui/", .page), ("/ui", .page), ("/s/hl_1", .page),
        ("/u/a", .reserved), ("/dav/ada/a", .dav), ("/remote.php/webdav/", .dav),
        ("/status.php", .dav), ("/davinci/a", .s3), ("/dav/a?X-Amz-Signature=1", .s3),
        ("/photos/a?Key-Pair-Id=K", .signedForCloudFront),
    ])
    func `a path leads to its door`(target: String, door: EdgeDoor) throws {
        #expect(try Self.door(target) == door)
    }

    @Test(arguments: ["/f/photos/a", "/v1/me", "/ui/", "/s/a"])
    func `where the host names the bucket every path is a key`(target: String) throws {
        #expect(try Self.door(target, namesBucket: true) == .s3)
    }

    @Test func `a browser that opens the edge gets the page, and S3 clients their buckets`() throws
    {
        let accept = "Accept: text/html,*/*\r\n"
        #expect(try Self.door("/", accept) == .page)
        #expect(try Self.door("/?list-type=2", accept) == .s3)
        #expect(try Self.door("/", accept + "Authorization: AWS4\r\n") == .s3)
        #expect(try Self.door("/photos", accept) == .s3)
        #expect(try Self.door("/", accept, namesBucket: true) == .s3)
    }

    @Test func `a bucket may be called as a door`() throws {
        #expect(try Self.door("/dav/a", "Authorization: Basic YTpi\r\n") == .dav)
        #expect(try Self.door("/dav/a", "Authorization: AWS4-HMAC-SHA256 a\r\n") == .s3)
    }

    @Test func `cookies count where the request is not signed otherwise`() throws {
        let cookie = "Cookie: CloudFront-Key-Pair-Id=K\r\n"
        #expect(try Self.door("/photos/a", cookie) == .signedForCloudFront)
        #expect(try Self.door("/photos/a", cookie + "Authorization: AWS4\r\n") == .s3)
    }
}
