import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// Calls from a web page that isn't the web app.
@Suite(.short) struct CrossOriginTests {
    private static let origin = ("Origin", "https://app.example.org")

    @Test func `any origin passes the preflight, unless it is for a bucket of the same name`()
        throws
    {
        try APIClient.run(withSlotsFor: ["files", "api"]) { _, ben in
            let cases: [(method: String, target: String, names: String, allowed: String?)] = [
                ("GET", "/v1/sessions", "authorization", "*"),
                ("PUT", "/v1/uploads/ben:1/chunks/1", "content-encoding", "*"),
                ("POST", "/files?name=a", "authorization", "*"),
                ("PATCH", "/files/ben:2/chunks", "authorization,content-type", "*"),
                ("GET", "/dropbox/v1/files/ben:2", "Authorization", "*"),
                ("POST", "/api/initiate-upload", "content-type", "*"),
                ("GET", "/files/a", "authorization,x-amz-date", nil),
                ("GET", "/files/a", "content-type,range", nil),
                ("PUT", "/api/a", "content-type", nil),
                ("POST", "/files/", "content-type", nil),
                ("POST", "/files/a?uploads&X-Amz-Signature=0", "content-type", nil),
            ]
            for (method, target, names, allowed) in cases {
                let headers: APIClient.HeaderList = [
                    Self.origin, ("Access-Control-Request-Method", method),
                    ("Access-Control-Request-Headers", names),
                ]
                let response = try await ben.anonymous.send("OPTIONS", target, headers)
                expectEqual(response.headers.text("access-control-allow-origin"), allowed, target)
                expectTrue(!response.headers.contains("access-control-allow-credentials"))
            }
        }
    }

    @Test func `only a page on localhost learns the result of a call that needs no token`() throws {
        try APIClient.run { _, ben in
            let origins: [(String, String?)] = [
                ("http://localhost:3000", "*"), ("http://[::1]", "*"), ("null", nil),
                ("https://localhost.example.org", nil), ("http://bucket.localhost:9001", nil),
            ]
            for (origin, allowed) in origins {
                for line in ["POST sessions", "POST %73essions/", "PUT password-reset", "GET sso"] {
                    let response = try await ben.request(line, headers: ["Origin": origin])
                    expectEqual(response.headers.text("access-control-allow-origin"), allowed, line)
                }
            }
        }
    }

    @Test func `any origin may read a response, unless the browser added the credentials`() throws {
        try APIClient.run { _, ben in
            let cases: [(target: String, header: (String, String), allowed: String?)] = [
                ("/v1/me", ("Accept", "*/*"), "*"),
                ("/v1/openapi.yaml", ("Accept", "*/*"), "*"),
                ("/files/ben:999", ("Accept", "*/*"), "*"),
                ("/v1/me", ("Authorization", "Bearer expired"), "*"),
                ("/v1/me", ("Content-Encoding", "br"), "*"),
                ("/v1/me", ("Authorization", "Basic YTpi"), nil),
                ("/v1/me", ("Cookie", "holdfast-session=a"), nil),
            ]
            for (target, header, allowed) in cases {
                let response = try await ben.send("GET", target, [Self.origin, header])
                expectEqual(response.headers.text("access-control-allow-origin"), allowed, header.1)
            }
        }
    }
}
