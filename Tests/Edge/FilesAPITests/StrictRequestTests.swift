import APISchema
import FilesAPI
import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// Nothing that a client says is silently ignored.
@Suite(.short) struct StrictRequestTests {
    private static let routes =
        FilesRoute.all.map { ("/v1/", $0) } + FilesRoute.presigned.map { ("/", $0) }

    /// Each operation of `openapi.yaml` and its parameters, by a name such as `get /v1/files/{}`.
    private static let described: [String: (operation: Schema, parameters: [Schema])] = {
        var described: [String: (Schema, [Schema])] = [:]
        let paths = Schema(Schema.root)["paths"]
        for path in paths.keys {
            let (item, pattern) = (paths[path], path.replacing(/{\w+}/, with: "{}"))
            for method in item.keys {
                let parameters = item["parameters"].elements + item[method]["parameters"].elements
                described["\(method) \(pattern)"] = (item[method], parameters)
            }
        }
        return described
    }()

    private static func name(_ prefix: String, _ route: FilesRoute) -> String {
        let pattern = route.pattern.joined(separator: "/").replacing("{*}", with: "{}")
        return "\(route.method.description.lowercased()) \(prefix)\(pattern)"
    }

    @Test func `every route has the parameters and conditions that are described`() throws {
        for (prefix, route) in Self.routes {
            let name = Self.name(prefix, route)
            let parameters = try #require(Self.described[name]).parameters
            let query = parameters.filter { $0["in"].text == "query" }.compactMap(\.["name"].text)
            if let known = route.parameters { expectEqual(known.sorted(), query.sorted(), name) }
            expectEqual(
                route.isConditional, parameters.contains { $0["name"].text == "If-Match" }, name)
        }
        expectEqual(
            Self.routes.filter { $1.parameters == nil }.map(Self.name),
            ["get /v1/sso/callback", "post /v1/sso/logout"])
    }

    @Test(.ci) func `every route refuses an unknown parameter, field or condition`() throws {
        try APIClient.run { ada, _ in
            for (prefix, route) in Self.routes {
                let name = Self.name(prefix, route)
                let operation = try #require(Self.described[name]).operation
                // Any capture would do, but a configuration section must exist to have fields.
                let path = name.drop { $0 != "/" }.replacing("{}", with: "mail")
                let line = "\(route.method) \(path)"
                func refuses(_ field: String, _ response: APIResponse) {
                    expectEqual(response.statusCode, 400, name)
                    if route.method != .head { expectEqual(response.string("field"), field, name) }
                }
                if route.parameters != nil {
                    refuses("odd", try await ada.request("\(line)?odd=1"))
                }
                if ![.get, .head].contains(route.method), !route.isConditional {
                    for header in ["If-Match", "If-None-Match", "If-Unmodified-Since"] {
                        refuses(header, try await ada.request(line, headers: [header: "*"]))
                    }
                }
                if operation["requestBody"].keys.isEmpty {
                    refuses("odd", try await ada.request(line, ["odd": true]))
                    refuses("body", try await ada.request(line, text: "odd"))
                } else if let body = operation.body, case .object(let members) = body.sample {
                    let response = try await ada.request(
                        line, .object(members + [.init("odd", true)]))
                    refuses("odd", response)
                    // The message lists the fields, which shows that the route has the right
                    // document.
                    for member in members where member.name != "auth_token" {
                        expectTrue(response.string("detail").contains(member.name), name)
                    }
                }
            }
        }
    }

    @Test func `a field that would have no effect is refused`() throws {
        try APIClient.run { ada, _ in
            let id = try await ada.create("ada/a", "a")
            let file = JSONValue.text(id)
            let requests: [(line: String, body: JSONValue?, field: String)] = [
                ("PATCH users/ben", ["password": "long enough"], "password"),
                ("POST folders", ["path": "ada/d", "parent_id": "ada:1"], "parent_id"),
                ("PATCH files/\(id)", ["path": "ada/b", "name": "c"], "name"),
                ("POST uploads", ["path": "ada/b", "file_id": file, "size": "1"], "file_id"),
                ("POST uploads", ["path": "ada/b", "size": "1", "base": ["id": file]], "base.id"),
                ("POST download-urls", ["files": [["id": file, "path": "ada/a"]]], "id"),
                (
                    "POST batch", ["changes": [["action": "delete", "id": file, "name": "a"]]],
                    "name"
                ),
                ("POST sso/sign-ins", ["username": "ben"], "username"),
                ("POST access-keys", ["bucket": .null], "bucket"),
                ("GET files?path=ada&fields=id", nil, "fields"),
                ("GET notifications?account=odd", nil, "account"),
                ("GET changes?placeholders=odd", nil, "placeholders"),
                ("GET files/\(id)/sums?length=4194304", nil, "length"),
            ]
            for (line, body, field) in requests {
                try await ada.expect(400, line, body).has(["field": .text(field)])
            }
            try await ada.expect(
                400, "POST files/\(id)/copy", ["path": "ada/b"], headers: ["If-Match": "*"])
            try await ada.expect(400, "POST folders", text: #"{"path": "ada/d", "path": "ada/e"}"#)
            try await ada.expect(409, "GET files/\(id)?restore_generation=other")
            try await ada.expect(204, "PUT favorites/\(id)", [:])
        }
    }

    @Test func `the presigned API honors conditions`() throws {
        try APIClient.run { ada, _ in
            let id = try await ada.create("ada/a", "old")
            let absent = ["If-None-Match": "*"]
            let part: JSONValue = ["id": .text(String(repeating: "0", count: 64)), "size": "1"]
            try await ada.expect(412, "POST /files?name=a", text: "new", headers: absent)
            try await ada.expect(
                400, "POST /files?name=a", text: "new", headers: ["If-None-Match": #""a", "b""#])
            try await ada.expect(
                412, "POST /files/upload", ["metadata": ["name": "a", "size": "1"]], headers: absent
            )
            try await ada.expect(
                412, "POST /files/presigned-url", ["name": "a", "size": "1", "chunks": [part]],
                headers: absent)
            let upload = try await ada.expect(200, "POST /api/initiate-upload", ["fileName": "a"])
                .value("uploadId")
            let url = try await ada.expect(
                200, "POST /api/get-presigned-url",
                ["fileName": "a", "uploadId": upload, "partNumber": "1"]
            ).string("presignedUrl")
            let target = url.split(separator: "/", maxSplits: 2)[2]
            let etag = try await ada.anonymous.expect(200, "PUT /\(target)", text: "new")
                .requiredHeader("etag")
            try await ada.expect(
                412, "POST /api/complete-upload",
                [
                    "fileName": "a", "uploadId": upload,
                    "parts": [["PartNumber": "1", "ETag": .text(etag)]],
                ], headers: absent)
            try await ada.expect(200, "DELETE /files/\(id)").has(["status": "canceled"])
            try await ada.expect(412, "DELETE /files/\(id)", headers: ["If-Match": "\"other\""])
            expectEqual(try await ada.get("content/ada/a").text, "old")
            try await ada.expect(201, "POST /files?name=b", text: "new", headers: absent)
        }
    }

    @Test func `the presigned API ignores a description, but never stores it as the file`() throws {
        try APIClient.run { ada, _ in
            let file: JSONValue = [
                "name": "a", "size": "1", "uploadedBy": "ada", "createdAt": "today",
            ]
            try await ada.expect(201, "POST /files/upload", ["metadata": file])
            let refused = try await ada.expect(400, "POST /dropbox/v1/files", file)
            expectTrue(refused.string("detail").contains("POST /files/presigned-url"))
            try await ada.expect(201, "POST /dropbox/v1/files?name=a.json", file)
            expectEqual(try await ada.get("content/ada/a.json").document, file)
        }
    }

    @Test func `a plus sign is a space in a query, but not in a path`() throws {
        try APIClient.run { ada, _ in
            try await ada.expect(201, "POST /files?name=a+b%2Bc", text: "a").has(["name": "a b+c"])
            try await ada.get("files?path=ada/a+b%2Bc")
            try await ada.get("content/ada/a%20b+c")
        }
    }
}
