import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// A restriction or condition in a request is either enforced or rejected.
@Suite(.short) struct RestrictionTests {
    @Test func `a scoped session can't search the directory through any API`() throws {
        try APIClient.run { ada, _ in
            let app = try await ada.signIn(["scope": ["role": "viewer"]])
            try await app.expect(403, "GET directory?q=b")
            try await app.expect(403, "GET /ocs/v2.php/apps/files_sharing/api/v1/sharees?search=b")
        }
    }

    @Test func `a path or code that a leader couldn't decode isn't sent to it`() throws {
        try APIClient.run { ada, _ in
            let long = String(repeating: "/a", count: 65)
            let link = try await ada.link("ada:1").string("path")
            try await ada.anonymous.expect(404, "GET \(link)\(long)")
            try await ada.expect(404, "PROPFIND /remote.php/dav/trashbin/ada/trash/a.d1\(long)")
            let response = try await ada.anonymous.request(
                "POST /index.php/login/flow", text: "username=ada&password=wrong&code=\(long)")
            expectEqual(response.statusCode, 401)
        }
    }

    @Test func `the files API rejects restrictions and conditions that it wouldn't enforce`() throws
    {
        try APIClient.run { ada, _ in
            let folder = try await ada.call("POST", "/v1/folders", ["path": "ada/docs"])
            let id = try #require(folder["id"]?.text)
            let requests: [(String, JSONValue)] = [
                ("/v1/files/\(id)/grants", ["username": "ben", "role": "viewer", "expires": "1"]),
                ("/v1/files/\(id)/links", ["max_download": "1"]),
                (
                    "/files/share",
                    ["file_id": .text(id), "users": ["ben"], "permissions": "read", "expires": "1"]
                ),
                ("/v1/access-keys", ["read_only": true]),
                ("/v1/sessions", ["username": "ada", "password": "x", "role": "viewer"]),
                ("/v1/sessions", ["username": "ada", "password": "x", "scope": ["path": "docs"]]),
            ]
            for (target, document) in requests {
                let response = try await ada.send("POST", target, json: document)
                expectEqual(response.status, .badRequest, "\(target)")
                expectEqual(response.document?["detail"]?.text?.contains("is not a field"), true)
            }

            let target = "/v1/files/\(id)"
            let old = try #require(try await ada.send("GET", target).headers.text("etag"))
            try await ada.put("ada/docs/new.txt", "new")
            let date = [("If-Unmodified-Since", "Thu, 01 Jan 1970 00:00:00 GMT")]
            try await expectEqual(ada.send("DELETE", target, date).status, .badRequest)
            let stale = try await ada.send("DELETE", target, [("If-Match", old)])
            expectEqual(stale.status, .preconditionFailed)
            let new = try #require(try await ada.send("GET", target).headers.text("etag"))
            try await expectEqual(ada.send("DELETE", target, [("If-Match", new)]).status, .ok)
        }
    }
}
