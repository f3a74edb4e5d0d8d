import EdgeNode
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
