import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct AccessListTests {
    @Test func `a file has the links of its folders, but not their uploaders`() throws {
        try ShareLinkFixture.run { ben, plans, _, _ in
            let file = try await ben.id("ben/secret/plans/a.txt")
            let secret = try await ben.id("ben/secret")
            let link = try await ben.link(secret)
            _ = try await ben.link(plans, ["role": "uploader"])
            try await ben.grant("uploader", on: plans, to: "ada")
            let access = try await ben.get("files/\(file)/access")
            let folder: JSONValue = ["folder": ["name": "secret"], "links": [["status": "active"]]]
            access.has(["owner": "ben", "complete": true, "linked_folders": [folder]])
            expectEqual(access.list("grants").count, 0)
            expectTrue(!access.text.contains(String(link.string("path").dropFirst(3))))
            try await ben.get("files/\(plans)/access")
                .has(["links": [["role": "uploader"]], "grants": [["username": "ada"]]])
        }
    }

    @Test func `a recipient sees only the links that they manage, in a partial list`() throws {
        try ShareLinkFixture.run { ben, plans, _, ada in
            let file = try await ben.id("ben/secret/plans/a.txt")
            let secret = try await ben.id("ben/secret")
            for folder in [secret, plans] { _ = try await ben.link(folder) }
            for (role, count) in [("viewer", 0), ("manager", 1)] {
                try await ben.grant(role, on: plans, to: "ada")
                let access = try await ada.get("files/\(file)/access")
                access.has(["complete": false])
                expectEqual(access.list("linked_folders").count, count)
                expectEqual(access.list("grants").count, count)
                expectTrue(!access.text.contains("secret"))
            }
            try await ben.grant("viewer", on: "ben:1", to: "ada")
            try await ada.get("files/\(file)/access")
                .has(["complete": false, "linked_folders": [["folder": ["name": "plans"]]]])
        }
    }

    @Test func `a deleted file has details, except for those who got access later`() throws {
        try ShareLinkFixture.run { ben, plans, _, ada in
            let file = try await ben.id("ben/secret/plans/a.txt")
            _ = try await ben.call("DELETE", "/v1/files/\(file)")
            try await ben.grant("manager", on: plans, to: "ada")
            for part in ["access", "locks", "activity", "versions"] {
                try await ben.expect(200, "GET files/\(file)/\(part)")
                try await ada.expect(404, "GET files/\(file)/\(part)")
            }
        }
    }
}
