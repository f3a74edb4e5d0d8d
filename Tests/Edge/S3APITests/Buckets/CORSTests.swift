import Catalog
import Formats
import Gateway
import HTTPSyntax
import S3API
import Testing

@Suite struct CORSTests {
    private static func read(_ rules: String) throws -> [CrossOriginRule] {
        try CORSDocument.read(Array("<CORSConfiguration>\(rules)</CORSConfiguration>".utf8))
    }

    @Test func `a CORS configuration round-trips`() throws {
        let rules = [
            CrossOriginRule(
                id: "a & b", origins: ["https://app.example", "http://*.local"],
                methods: ["GET", "PUT"], requestHeaders: ["x-amz-*"], exposedHeaders: ["ETag"],
                maxAgeSeconds: 3_000),
            CrossOriginRule(origins: ["*"], methods: ["HEAD"]),
        ]
        #expect(try CORSDocument.read(CORSDocument.text(rules).bytes) == rules)
    }

    @Test(arguments: [
        ("", "MalformedXML"),
        ("<Rule/>", "MalformedXML"),
        ("<CORSRule><AllowedOrigin>*</AllowedOrigin></CORSRule>", "MalformedXML"),
        ("<CORSRule><AllowedMethod>GET</AllowedMethod></CORSRule>", "MalformedXML"),
        (
            "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>PATCH</AllowedMethod></CORSRule>",
            "InvalidRequest"
        ),
        (
            "<CORSRule><AllowedOrigin>*a*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>",
            "InvalidRequest"
        ),
        (
            "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
                + "<ExposeHeader>*</ExposeHeader></CORSRule>", "InvalidRequest"
        ),
        (
            "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
                + "<MaxAgeSeconds>-1</MaxAgeSeconds></CORSRule>", "MalformedXML"
        ),
    ])
    func `rules that no browser could use are refused`(rules: String, expected: String) {
        #expect(code { try Self.read(rules) } == expected)
    }

    @Test func `too many rules are refused`() {
        let rule =
            "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"
        let most = CatalogLimits.crossOriginRules
        let text = String(repeating: rule, count: most)
        #expect(code { try Self.read(text) } == nil)
        #expect(code { try Self.read(text + rule) } == "InvalidRequest")
    }

    private static let rule = CrossOriginRule(
        origins: ["https://*.example", "http://one"], methods: ["GET"],
        requestHeaders: ["Range", "x-amz-*"])

    @Test(arguments: [
        ("https://app.example", "GET", ["range", "x-amz-date"], true),
        ("http://one", "GET", [], true),
        ("http://one.example", "GET", [], false),
        // A wildcard matches any text, but its prefix and suffix must not overlap.
        ("https://.exampl", "GET", [], false),
        ("https://app.example.evil", "GET", [], false),
        ("https://app.example", "PUT", [], false),
        ("https://app.example", "GET", ["range", "authorization"], false),
    ])
    func `a rule matches by origin, method and every header`(
        origin: String, method: String, headers: [String], isAllowed: Bool
    ) {
        let request = CrossOriginRequest(origin: origin, method: method, headers: headers)
        #expect(Self.rule.allows(request) == isAllowed)
    }

    @Test func `all rules share one budget, of which an overlong pattern takes little`() {
        let request = CrossOriginRequest(
            origin: "o", method: "GET", headers: (0..<500).map { "h\($0)" })
        func rule(_ headers: [String]) -> CrossOriginRule {
            CrossOriginRule(origins: ["*"], methods: ["GET"], requestHeaders: headers)
        }
        #expect(rule([String(repeating: "É", count: 32_000), "*"]).allows(request))
        let almost = rule((0..<9).map { "*\($0)" } + (0..<49).map { "h\(10 * $0 + 9)" })
        #expect([almost, rule(["*"])].first(allowing: request) == rule(["*"]))
        #expect(
            (Array(repeating: almost, count: 20) + [rule(["*"])]).first(allowing: request) == nil)
    }

    @Test func `a preflight can't name more headers than a request may have`() throws {
        let names = ("Access-Control-Request-Headers", String(repeating: "a,", count: 5_000))
        let head = parsedHead(
            "OPTIONS", "/a", [("Origin", "o"), ("Access-Control-Request-Method", "PUT"), names])
        #expect(CrossOriginRequest(try #require(head)) == nil)
    }

    @Test func `a preflight request is parsed from its headers`() throws {
        let asked = try #require(
            parsedHead(
                "OPTIONS", "/photos/a",
                [
                    ("Origin", "http://one"), ("Access-Control-Request-Method", "PUT"),
                    ("Access-Control-Request-Headers", "Content-Type,x-amz-acl , ETag"),
                ]))
        #expect(
            CrossOriginRequest(asked)
                == CrossOriginRequest(
                    origin: "http://one", method: "PUT",
                    headers: ["content-type", "x-amz-acl", "etag"]))
        let plain = try #require(parsedHead("GET", "/photos/a", [("Origin", "null")]))
        #expect(CrossOriginRequest(plain) == CrossOriginRequest(origin: "null", method: "GET"))
        let bare = try #require(parsedHead("OPTIONS", "/photos/a", [("Origin", "null")]))
        #expect(CrossOriginRequest(bare) == nil)
    }

    @Test func `only a rule for all origins responds with a wildcard, and never with credentials`()
    {
        let request = CrossOriginRequest(origin: "https://app.example", method: "GET")
        var headers = HeaderBlock()
        Self.rule.addAllowHeaders(for: request, to: &headers)
        let text = String(decoding: headers.bytes, as: UTF8.self)
        #expect(text.contains("Allow-Origin: https://app.example\r\n"))
        #expect(text.contains("Allow-Credentials: true\r\n"))

        var open = HeaderBlock()
        CrossOriginRule(origins: ["*"], methods: ["GET"]).addAllowHeaders(for: request, to: &open)
        let openText = String(decoding: open.bytes, as: UTF8.self)
        #expect(openText.contains("Allow-Origin: *\r\n") && !openText.contains("Credentials"))
    }
}
