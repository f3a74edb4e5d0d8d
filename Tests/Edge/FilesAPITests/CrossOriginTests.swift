import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// Calls from a web page that isn't the web app.
@Suite struct CrossOriginTests {
    private static let origin = ("Origin", "https://app.example.org")

    @Test func `any origin passes the preflight, unless it is for a bucket of the same name`()
        throws
    {
        try APIClient.run(withSlotsFor: ["files", "api"]) { _, ben in
            let cases: [(method: String, target: String, names: String, allowed: String?)] = [
                ("POST", "/v1/sessions", "content-type", "*"),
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

    @Test func `any origin may read a response, unless the browser added the credentials`() throws {
        try APIClient.run { _, ben in
            let cases: [(target: String, header: (String, String), allowed: String?)] = [
                ("/v1/me", ("Accept", "*/*"), "*"),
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
