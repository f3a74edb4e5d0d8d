import Gateway
import Testing

@Suite struct ContentPolicyTests {
    @Test(arguments: [
        "text/html", "TEXT/HTML; charset=utf-8", "image/svg+xml", "multipart/x-mixed-replace",
        "text/plain, text/html", "text/plain; a=b, text/html", "image/png;\u{0}", "", "*/*",
        "application/x-unknown", "image/png+xml", "message/rfc822",
    ])
    func `every type that is not known to be harmless is sandboxed`(type: String) {
        #expect(ContentPolicy.noScripts.sandbox(for: type) == "sandbox")
        #expect(ContentPolicy.isolatedScripts.sandbox(for: type)?.hasPrefix("sandbox ") == true)
    }

    @Test(arguments: ["application/pdf", "Video/MP4", "text/plain; charset=utf-8", "image/png"])
    func `browsers may use their viewers for harmless types`(type: String) {
        #expect(ContentPolicy.noScripts.sandbox(for: type) == nil)
    }

    @Test(arguments: [
        ("Accept: */*", "application/octet-stream"),
        ("Authorization: Basic YTpi", "application/octet-stream"),
        ("Authorization: AWS4-HMAC-SHA256 a", "text/plain,Multipart/Mixed"),
    ])
    func `only S3 clients get a multipart type`(header: String, expected: String) throws {
        let head = try #require(parsedHead("GET /a/b HTTP/1.1\r\nHost: a\r\n\(header)\r\n\r\n"))
        let type = ContentPolicy.isolatedScripts.contentType(
            for: "text/plain,Multipart/Mixed", request: head)
        #expect(type == expected)
    }
}
