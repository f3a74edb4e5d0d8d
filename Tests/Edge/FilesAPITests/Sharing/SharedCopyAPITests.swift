import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct SharedCopyAPITests {
    @Test func `deleting a photo or its folder through any API deletes its shared copy`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            var originals: [String: String] = [:]
            for name in ["a", "b", "c", "d", "kept"] {
                let original = try await ada.expect(201, "PUT content/ada/\(name)/x?parents=true")
                let copy = try await ada.expect(201, "PUT content/ada/best/\(name)?parents=true")
                let body: JSONValue = ["original": .text(original.string("id"))]
                try await ada.expect(204, "PUT me/shared-copies/\(copy.string("id"))", body)
                originals[name] = original.string(name == "b" ? "parent_id" : "id")
            }
            try await ada.expect(200, "DELETE files/\(originals["a"] ?? "")")
            try await ada.expect(200, "DELETE files/\(originals["b"] ?? "")")
            try await ada.expect(204, "DELETE /dav/ada/c/x")
            try await ada.expect(204, "DELETE /dav/ada/d")
            try await ada.wait(.seconds(15))
            let best = try await ada.get("files?path=ada/best").string("id")
            expectEqual(try await ada.get("files/\(best)/children").rows("files", "name"), ["kept"])
            let kept = originals["kept"] ?? ""
            expectEqual(try await ada.get("me/shared-copies").rows("copies", "original"), [kept])

            // A tie would tell Ben when a file that he can't read is deleted.
            let own = try await ben.expect(201, "PUT content/ben/x").string("id")
            try await ben.expect(404, "PUT me/shared-copies/\(own)", ["original": .text(kept)])
        }
    }

    @Test func `a photo that is moved to another drive keeps its shared copy`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.grant("editor", on: "ben:1", to: "ada")
            let original = try await ada.expect(201, "PUT content/ada/a").string("id")
            let copy = try await ada.expect(201, "PUT content/ada/copy").string("id")
            try await ada.expect(204, "PUT me/shared-copies/\(copy)", ["original": .text(original)])
            try await ada.expect(200, "PATCH files/\(original)", ["path": "ben/a"])
            try await ada.wait(.seconds(15))
            try await ada.expect(200, "GET files?path=ada/copy")
            try await ada.get("me/shared-copies").has(["copies": []])
        }
    }
}
