import FilesAPI
import Gateway
import HTTPSyntax
import NextcloudAPI
import SignedURLs
import Testing
import WebDAV
import WebUI

@Suite struct RoutingTests {
    private static let apis: [(name: String, type: any EdgeAPI.Type)] = [
        ("signed URLs", SignedURLAPI.self), ("files", FilesAPI.self), ("WebDAV", WebDAVAPI.self),
        ("Nextcloud", NextcloudAPI.self), ("web", WebUI.self), ("CloudFront", CloudFrontAPI.self),
    ]

    /// Returns the names of all APIs that handle a GET, or "S3" if none does.
    private static func api(
        _ target: String, _ headers: String = "", hostNamesBucket: Bool = false
    ) throws -> String {
        var parser = RequestParser()
        let text = Array("GET \(target) HTTP/1.1\r\nHost: a\r\n\(headers)\r\n".utf8)
        guard case .head(let head, _) = text.withUnsafeBytes({ parser.parse($0) }) else {
            throw HTTPRefusal.malformedRequestLine
        }
        let matches = self.apis.filter { $0.type.handles(head, hostNamesBucket: hostNamesBucket) }
        return matches.isEmpty ? "S3" : matches.map { $0.name }.joined(separator: ", ")
    }

    @Test(arguments: [
        ("/", "S3"), ("/photos", "S3"), ("/photos/f/a", "S3"), ("/f/photos/a", "signed URLs"),
        ("/f", "S3"), ("/v1/me", "files"), ("/ui/", "web"), ("/ui", "web"), ("/s/hl_1", "web"),
        ("/dav/ada/a", "WebDAV"), ("/davinci/a", "S3"), ("/dav/a?X-Amz-Signature=1", "S3"),
        ("/remote.php/webdav/", "Nextcloud"), ("/status.php", "Nextcloud"),
        ("/photos/a?Key-Pair-Id=K", "CloudFront"), ("/f/ada:2/1f", "signed URLs"),
        ("/f/photos/a:b", "signed URLs"),
    ])
    func `a path belongs to exactly one API`(target: String, api: String) throws {
        #expect(try Self.api(target) == api)
    }

    @Test(arguments: ["/f/photos/a", "/v1/me", "/ui/", "/s/a"])
    func `if the host names the bucket, every path is an object key`(target: String) throws {
        #expect(try Self.api(target, hostNamesBucket: true) == "S3")
        #expect(try Self.api(target + "?Key-Pair-Id=K", hostNamesBucket: true) == "CloudFront")
    }

    @Test func `the root path is the web app for browsers and S3 for other clients`() throws {
        let accept = "Accept: text/html,*/*\r\n"
        #expect(try Self.api("/", accept) == "web")
        #expect(try Self.api("/?list-type=2", accept) == "S3")
        #expect(try Self.api("/", accept + "Authorization: AWS4\r\n") == "S3")
        #expect(try Self.api("/photos", accept) == "S3")
        #expect(try Self.api("/", accept, hostNamesBucket: true) == "S3")
    }

    @Test func `a bucket may have the name of an API's path prefix`() throws {
        #expect(try Self.api("/dav/a", "Authorization: Basic YTpi\r\n") == "WebDAV")
        #expect(try Self.api("/dav/a", "Authorization: AWS4-HMAC-SHA256 a\r\n") == "S3")
    }

    @Test func `CloudFront cookies apply only to requests without an S3 signature`() throws {
        let cookie = "Cookie: CloudFront-Key-Pair-Id=K\r\n"
        #expect(try Self.api("/photos/a", cookie) == "CloudFront")
        #expect(try Self.api("/photos/a", cookie + "Authorization: AWS4\r\n") == "S3")
    }
}
