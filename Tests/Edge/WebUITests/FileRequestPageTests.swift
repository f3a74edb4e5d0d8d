import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite(.short) struct FileRequestPageTests {
    private static let key = ["Upload-Key": String(repeating: "k", count: 32)]
    private static let otherKey = ["Upload-Key": String(repeating: "o", count: 32)]

    @Test func `a file request shows its title, which can be changed`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans, ["role": "uploader", "label": "<b>Offers"])
            let path = link.string("path")
            expectTrue(
                try await ShareLinkFixture.page(path, visitor).contains("<h1>&lt;b&gt;Offers</h1>"))
            let line = "PATCH files/\(plans)/links/\(link.string("id"))"
            try await ben.expect(200, line, ["lifetime_seconds": 900]).has(["label": "<b>Offers"])
            try await ben.expect(200, line, ["label": .null]).has(["label": ""])
            expectTrue(
                try await ShareLinkFixture.page(path, visitor).contains("<h1>Upload files</h1>"))
        }
    }

    @Test func `visitors never see the label of another kind of link`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans, ["role": "editor", "label": "Cheapskate"])
            let (path, form) = (link.string("path"), Form.body(files: [("new", [1])]))
            let receipt = try await visitor.expect(
                200, "POST \(path)", body: form, headers: Form.headers)
            expectTrue(!receipt.text.contains("Cheapskate"))
            let line = "PATCH files/\(plans)/links/\(link.string("id"))"
            try await ben.expect(200, line, ["role": "uploader"]).has(["label": ""])
        }
    }

    @Test func `the fields after a form's first file aren't kept`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            var form = Form.body(fields: [("sender", "Eve")], files: [("one", [1])])
            form.removeLast("--x--\r\n".utf8.count)
            form += Form.body(fields: [("sender", "Joe")], files: [("two", [2])])
            try await visitor.expect(200, "POST \(path)", body: form, headers: Form.headers)
            try await ben.get("files/\(try await ben.id("\(plans)/two"))").has(["sent_by": "Eve"])
        }
    }

    @Test func `a form's fields give its first file a name and a modification time`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            let fields = [("filename", "exact"), ("modified_at", "2001-02-03T04:05:06Z")]
            let form = Form.body(fields: fields, files: [("one", [1]), ("two", [2])])
            try await visitor.expect(200, "POST \(path)", body: form, headers: Form.headers)
            for (name, hasTime) in [("exact", true), ("two", false)] {
                let file = try await ben.get("files/\(try await ben.id("\(plans)/\(name)"))")
                expectEqual(file.text.contains("2001-02-03T04:05:06"), hasTime, name)
            }
            let outside = Form.body(fields: [("filename", "../b")], files: [("b", [1])])
            try await visitor.expect(400, "POST \(path)", body: outside, headers: Form.headers)
        }
    }

    @Test(.long) func `a form with too many files says how many were stored`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            let form = Form.body(files: (1...1_001).map { ("f\($0)", [1]) })
            let response = try await visitor.expect(
                400, "POST \(path)", body: form, headers: Form.headers)
            expectTrue(response.text.contains("Only the first 1000 files"))
            _ = try await ben.id("\(plans)/f1000")
            try await ben.expect(404, "GET content/\(plans)/f1001")
        }
    }

    @Test func `the sender is credited on the file, its versions and in the activity`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            for (name, sender) in [("a (2).txt", " Eve\u{202e}\u{1b}\n Ng "), ("a (3).txt", "")] {
                let form = Form.body(fields: [("sender", sender)], files: [("a.txt", [1])])
                try await visitor.expect(200, "POST \(path)", body: form, headers: Form.headers)
                try await ben.get("files/\(try await ben.id("\(plans)/\(name)"))")
                    .has(["sent_by": sender.isEmpty ? "Anonymous" : "Eve Ng"])
            }
            expectTrue(try await ben.get("audit?drive=ben").text.contains("sent by “Eve Ng”"))
            try await ben.eventually {
                try await ben.get("me/notifications").text.contains("Eve Ng")
            }
            let edited = try await ben.put("\(plans)/a%20(2).txt", "edited")
            expectEqual(edited["sent_by"], nil)
            try await ben.get("files/\(edited.string("id"))/versions")
                .has(["versions": [["sent_by": "Eve Ng"]]])
        }
    }

    @Test(.ci) func `the second file of a form is stored however long the first took`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            // One chunk, because simulated nodes keep an uncommitted chunk for only 18 s.
            let form = Form.body(files: [("first", .large(240_000)), ("second", [1])])
            let headers = [Form.contentType, "Content-Length: \(form.count)", "Connection: close"]
            let upload = try await OpenRequest(visitor, "POST \(path)", headers: headers)
            // This takes 39 s, which is longer than the timeout of a call.
            for start in stride(from: 0, to: form.count, by: 20_000) {
                try await ben.wait(.seconds(3))
                try await upload.write(Array(form[start...].prefix(20_000)))
            }
            expectEqual(try await upload.read().status, 200)
            expectEqual(try await ben.names(in: plans), ["a.txt", "first", "second"])
        }
    }

    @Test func `an upload resumes at any edge, but only for its sender`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            let content = [UInt8].large((4 << 20) + 5)
            let (first, last) = (Array(content.dropLast(5)), Array(content.suffix(5)))
            let file: JSONValue = [
                "name": "a.txt", "size": .integer(content.count), "sender": "Eve",
            ]
            let opened = try await visitor.expect(
                200, "PUT \(path)?upload", file, headers: Self.key)
            opened.has(["missing": [1, 2]])
            let part = "?upload=\(opened.string("id"))&chunk="
            try await visitor.expect(200, "PUT \(path)\(part)2", body: last, headers: Self.key)
                .has(["complete": false])
            try await ben.get("uploads").has(["uploads": []])

            try await visitor.expect(
                404, "PUT \(path)\(part)2", body: last, headers: Self.otherKey)
            let otherLink = try await ben.link(plans, ["role": "uploader"]).string("path")
            try await visitor.expect(
                404, "PUT \(otherLink)\(part)2", body: last, headers: Self.key)
            try await visitor.expect(200, "PUT \(path)?upload", file, headers: Self.otherKey)
                .has(["missing": [1, 2]])
            try await visitor.expect(400, "PUT \(path)\(part)1", body: last, headers: Self.key)

            try await visitor.at(0).expect(200, "PUT \(path)?upload", file, headers: Self.key)
                .has(["id": opened.value("id"), "missing": [1]])
            for (number, bytes) in [(1, first), (2, last)] {
                try await visitor.at(1).expect(
                    200, "PUT \(path)\(part)\(number)", body: bytes, headers: Self.key
                )
                .has(["complete": true])
            }
            expectEqual(try await ben.names(in: plans), ["a (2).txt", "a.txt"])
            expectTrue(try await ben.get("content/\(plans)/a (2).txt").body == content)
            try await ben.get("files/\(try await ben.id("\(plans)/a (2).txt"))").has([
                "sent_by": "Eve"
            ])
        }
    }

    @Test func `deleting a file request frees the space of its unfinished uploads`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans, ["role": "uploader"])
            let (path, before) = (link.string("path"), try await ben.get("drives").text)
            let file: JSONValue = ["name": "a.txt", "size": .integer((4 << 20) + 5)]
            let opened = try await visitor.expect(
                200, "PUT \(path)?upload", file, headers: Self.key)
            try await visitor.expect(
                200, "PUT \(path)?upload=\(opened.string("id"))&chunk=2", body: [1, 2, 3, 4, 5],
                headers: Self.key)
            expectTrue(try await ben.get("drives").text != before)
            try await ben.expect(204, "DELETE files/\(plans)/links/\(link.string("id"))")
            expectEqual(try await ben.get("drives").text, before)
        }
    }

    @Test func `a sender can't write to the owner's upload, nor through a link for viewing`() throws
    {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let own = try await ben.expect(201, "POST uploads", ["path": "\(plans)/b", "size": 1])
            let part = "?upload=\(own.string("id").dropFirst("ben:".count))&chunk=1"
            for (role, status) in [("uploader", 404), ("viewer", 405)] {
                let path = try await ben.link(plans, ["role": "\(role)"]).string("path")
                try await visitor.expect(
                    status, "PUT \(path)\(part)", body: [1], headers: Self.key)
            }
        }
    }
}
