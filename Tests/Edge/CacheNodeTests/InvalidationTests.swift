import Formats
import SimulatedAPI
import TestSupport
import Testing

/// Which changes in a drive end a file's hits.
@Suite struct InvalidationTests {
    @Test(.ci) func `hits continue beside two saves a second, and into an outage`() throws {
        try Branch.run(maxStaleness: .seconds(3_600)) { branch in
            let (ben, content) = (branch.ben, bytes(70_000))
            let other = try await branch.publish("other", [0]).id
            let (id, url) = try await branch.publish("a", content)
            let targets = [url, try await ben.link(id).string("path")]
            try await branch.settle()
            for target in targets { try await branch.download(target, content) }
            for number in 0..<10 {
                try await ben.expect(200, "PUT content/ben/other", body: bytes(number + 2))
                try await ben.expect(200, "PUT /ben/new-\(number)/file", body: [1])
                try await ben.wait(.milliseconds(500))
                for target in targets { try await branch.download(target, content) }
            }
            try await ben.expect(200, "PATCH files/\(other)", ["name": "renamed"])
            try await ben.call("DELETE", "/v1/files/\(other)/versions")
            try await ben.call("DELETE", "/v1/files/\(other)")
            try await branch.settle()
            branch.cutOff()
            try await ben.wait(.seconds(30))
            for target in targets { try await branch.download(target, content) }
            expectEqual([branch.requests("leased"), branch.requests("reused")], [2, 22])
            expectEqual(branch.missBytes, 70_000)
        }
    }

    @Test func `a cached path follows its file, its folders and its grant at once`() throws {
        try Branch.run { branch in
            let ben = branch.ben
            // Each change names an item below the shared folder, and what the path has afterwards.
            let changes: [(item: String, line: String, body: JSONValue?, after: [UInt8]?)] = [
                ("/in/a", "PUT content/", .integer(7), Array("7".utf8)),
                ("/in/a", "PATCH files/", ["name": "b"], nil),
                ("/in/a", "PATCH files/", ["parent_id": "ben:1"], nil),
                ("/in/a", "DELETE files/", nil, nil),
                ("/in", "PATCH files/", ["name": "out"], nil),
                ("/in", "PATCH files/", ["parent_id": "ben:1"], nil),
                ("/in", "DELETE files/", nil, nil),
                ("", "DELETE files/", nil, nil),
            ]
            for (number, change) in changes.enumerated() {
                try await ben.expect(200, "PUT /ben/\(number)/in/a", body: [1])
                let top = try await ben.get("files?path=ben/\(number)").string("id")
                let id = try await ben.get("files?path=ben/\(number)\(change.item)").string("id")
                try await ben.expect(
                    201, "POST files/\(top)/grants", ["username": "ada", "role": "manager"])
                let target = try await branch.ada.link(top).string("path") + "/IN/A"
                try await branch.settle()
                try await branch.cache(target, [1])
                let line = change.line + id + (id == top ? "/grants/ada" : "")
                if let body = change.body {
                    try await ben.expect(200, line, body)
                } else {
                    try await ben.request(line)
                }
                try await branch.settle()
                if let content = change.after {
                    try await branch.download(target, content)
                } else {
                    try await branch.visitor.expect(404, "GET \(target)")
                }
            }
        }
    }
}
