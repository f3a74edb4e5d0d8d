import Gateway
import Testing

@Suite struct SessionCookieTests {
    @Test(arguments: [
        ("files.example.com", true, true), ("files.example.com:9001", false, true),
        ("files.localhost", false, true), ("localhost", true, true),
        ("localhost:9001", false, false), ("127.0.0.1:9001", false, false),
        ("[::1]:9001", false, false),
    ])
    func `a host with subdomains accepts only a cookie that they can't set`(
        host: String, isSecure: Bool, isPrefixed: Bool
    ) {
        let cookie = SessionCookie(host: Array(host.utf8)[...], isSecure: isSecure)
        let both = "holdfast-session=plain; __Host-holdfast-session=prefixed"
        #expect(cookie.token(in: both) == (isPrefixed ? "prefixed" : "plain"))
        #expect(cookie.token(in: "holdfast-session=plain") == (isPrefixed ? nil : "plain"))
        #expect(cookie.token(in: "\(both); \(both)") == nil)
        #expect(cookie.token(in: cookie.header(token: "new")) == "new")
        #expect(cookie.header(token: "new").hasSuffix("; Secure") == isPrefixed)
    }
}
