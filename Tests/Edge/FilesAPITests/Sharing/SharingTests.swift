import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite struct SharingTests {
    /// Runs a test in which `ada` has `secret/other.txt`, and the folder `secret/plans` with
    /// `a.txt`.
    private static func run(
        _ test: @escaping @Sendable (APIClient, APIClient, _ plans: String) async throws -> Void
    ) throws {
        try APIClient.run(withSlotsFor: ["cleo", "missing"]) { ada, ben in
            try await ada.create("ada/secret/plans/a.txt", "plan a")
            try await ada.create("ada/secret/other.txt")
            try await test(ada, ben, try await ada.id("ada/secret/plans"))
        }
    }

    @Test func `a grant needs an existing user and a valid role`() throws {
        try Self.run { ada, _, plans in
            let line = "POST files/\(plans)/grants"
            try await ada.expect(404, line, ["username": "missing", "role": "viewer"])
            try await ada.expect(400, line, ["username": "Ben Hur", "role": "viewer"])
                .has(["field": "username"])
            try await ada.expect(400, line, ["username": "ben", "role": "king"]).has([
                "field": "role"
            ])
        }
    }

    @Test func `a share is listed without revealing where it is`() throws {
        try Self.run { ada, ben, plans in
            try await ben.expect(404, "GET files/\(plans)")
            try await ada.grant("editor", on: plans, to: "ben")
            try await ben.eventually { try await ben.get("shares/with-me").list("shares") != [] }
            let file: JSONValue = ["id": "\(plans)", "path": "\(plans)", "parent_id": .null]
            try await ben.get("shares/with-me").has([
                "shares": [["shared_by": "ada", "file": file]]
            ])
            try await ben.get("files/\(plans)/children").has(["files": [["path": "\(plans)/a.txt"]]]
            )
            try await ben.expect(404, "GET content/ada/secret/other.txt")
        }
    }

    @Test(.full) func `the last of hundreds of new shares are listed within a second`() throws {
        try Self.run { ada, ben, _ in
            for round in 0..<8 {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for path in (0..<32).map({ "ada/\(round)-\($0)" }) {
                        group.addTask {
                            try await ada.create(path)
                            try await ada.grant("viewer", on: ada.id(path), to: "ben")
                        }
                    }
                    try await group.waitForAll()
                }
            }
            try await ada.wait(.seconds(1))
            let listed = try await ben.get("shares/with-me").list("shares")
            expectEqual(listed.count, 100)
            // A share that arrived later would displace one of these.
            try await ada.wait(.seconds(30))
            expectEqual(try await ben.get("shares/with-me").list("shares"), listed)
        }
    }

    @Test func `a share is mounted only while it is accepted, and is pending if shared again`()
        throws
    {
        try Self.run { ada, ben, plans in
            try await ada.grant("editor", on: plans, to: "ben")
            try await ben.eventually { try await ben.get("shares/with-me").list("shares") != [] }
            try await ben.get("mounts").has(["mounts": [], "hidden": []])
            for (state, count) in [("accepted", 1), ("declined", 0), ("accepted", 1)] {
                try await ben.expect(204, "PATCH shares/with-me/\(plans)", ["state": "\(state)"])
                expectEqual(try await ben.get("mounts").list("mounts").count, count)
            }
            for (role, state) in [("viewer", "accepted"), ("editor", "pending")] {
                try await ada.grant(role, on: plans, to: "ben")
                try await ada.wait(.seconds(1))
                try await ben.get("shares/with-me").has(["shares": [["state": "\(state)"]]])
                try await ada.expect(204, "DELETE files/\(plans)/grants/ben")
                try await ada.wait(.seconds(1))
            }
        }
    }

    @Test func `a share expires in an idle drive, with the links that its user created`() throws {
        try Self.run { ada, ben, plans in
            func body(_ time: String) -> JSONValue {
                ["username": "ben", "role": "manager", "expires_at": .text(time)]
            }
            let line = "POST files/\(plans)/grants"
            try await ada.expect(400, line, body("2001-01-01T00:00:00Z"))
            let now = try await ada.get("files/\(plans)").string("created_at")
            let end = ISOTime.text(nanoseconds: (ISOTime.nanoseconds(of: now) ?? 0) + 8_000_000_000)
            try await ada.expect(201, line, body(end))
            let file = try await ben.id("\(plans)/a.txt")
            let link = try await ben.link(file).string("path")
            try await ben.get(link)
            try await ada.wait(.seconds(15))
            try await ben.expect(404, "GET files/\(plans)")
            try await ben.expect(404, "GET \(link)")
            try await ben.get("mounts?folder=\(plans)").has(["revoked": ["\(plans)"]])
        }
    }

    @Test func `listings mark shared items, but only for managers`() throws {
        try Self.run { ada, ben, plans in
            let secret = try await ada.id("ada/secret")
            try await ada.grant("editor", on: secret, to: "ben")
            try await ada.grant("viewer", on: plans, to: "ben")
            _ = try await ada.link(try await ada.id("ada/secret/other.txt"))
            let target = "files/\(secret)/children?fields=shared,has_links"
            let marks: [JSONValue] = [["has_links": true], ["shared": true]]
            expectEqual(try await ada.get(target).list("files"), marks)
            expectEqual(try await ben.get(target).list("files"), [.object([]), .object([])])
        }
    }

    @Test func `an editor changes the contents of a shared folder, but can't delete it`() throws {
        try Self.run { ada, ben, plans in
            try await ada.grant("editor", on: plans, to: "ben")
            try await ben.expect(200, "PUT content/\(plans)/a.txt", text: "plan b")
            expectEqual(try await ada.content("ada/secret/plans/a.txt"), "plan b")
            let new = try await ben.expect(201, "PUT content/\(plans)/new.txt", text: "one")
                .has(["role": "editor", "owner": "ada"])
            try await ben.expect(200, "PUT content/\(new.string("id"))", text: "two")
                .has(["mime_type": "text/plain"])
            try await ben.expect(403, "DELETE files/\(plans)")
        }
    }

    @Test func `a revoked grant stops working at every edge, and leaves the list`() throws {
        try Self.run { ada, ben, plans in
            try await ada.grant("editor", on: plans, to: "ben")
            try await ben.eventually { try await ben.get("shares/with-me").list("shares") != [] }
            for edge in ben.atEveryEdge { try await edge.get("content/\(plans)/a.txt") }
            try await ada.expect(204, "DELETE files/\(plans)/grants/ben")
            for edge in ben.atEveryEdge { try await edge.expect(404, "GET content/\(plans)/a.txt") }
            try await ben.eventually { try await ben.get("shares/with-me").list("shares") == [] }
        }
    }

    @Test func `revoking a grant aborts the download of that user only`() throws {
        try Self.run { ada, ben, plans in
            let content = [UInt8].large(2 << 20)
            try await ada.expect(201, "PUT content/\(plans)/large", body: content)
            var downloads: [OpenRequest] = []
            for user in [ben, try await ada.addUser("cleo")] {
                try await ada.grant("viewer", on: plans, to: user.name)
                downloads.append(try await OpenRequest(user, "GET content/\(plans)/large"))
            }
            try await ada.wait(.milliseconds(300))
            try await ada.expect(204, "DELETE files/\(plans)/grants/ben")
            try await ada.waitForRevocation()
            let aborted = try await downloads[0].read()
            expectTrue(aborted.status == 200 && aborted.body.count < content.count)
            expectTrue(try await downloads[1].read().body == content)
        }
    }

    @Test func `grants show the display names of their users`() throws {
        try Self.run { ada, ben, plans in
            try await ada.grant("editor", on: plans, to: "ben")
            try await ben.expect(200, "PATCH me", ["display_name": "Ben"])
            try await ada.get("files/\(plans)/grants").has(["grants": [["display_name": "Ben"]]])
        }
    }

    @Test func `a viewer can copy a folder to their own drive, which is audited, but not move it`()
        throws
    {
        try Self.run { ada, ben, plans in
            try await ada.grant("viewer", on: "ada:1", to: "ben")
            try await ben.expect(201, "POST files/\(plans)/copy", ["path": "ben/plans"])
                .has(["path": "ben/plans"])
            expectEqual(try await ben.content("ben/plans/a.txt"), "plan a")
            try await ben.accept("ada:1")
            try await ben.eventually { try await ben.drives() == ["ben manager", "ada viewer"] }
            try await ben.expect(403, "PATCH files/\(plans)", ["path": "ben/taken"])
            try await ben.expect(404, "GET files?path=ben/taken")
            try await ada.eventually { try await ada.auditLog("ada").contains("read ben plans") }
        }
    }

    @Test func `listings show the user's role, and refusals name the role that is needed`() throws {
        try Self.run { ada, ben, plans in
            try await ada.grant("viewer", on: "ada:1", to: "ben")
            try await ada.grant("editor", on: plans, to: "ben")
            let listing = try await ben.get("files/\(try await ada.id("ada/secret"))/children")
            expectEqual(
                Set(listing.rows("files", "name", "role")), ["other.txt viewer", "plans editor"])

            let write = try await ben.expect(403, "PUT content/ada/secret/other.txt").string(
                "detail")
            expectTrue(write.contains("editor") && write.contains("viewer"), write)
            let share = try await ben.expect(
                403, "POST files/\(plans)/grants", ["username": "ada", "role": "viewer"]
            ).string("detail")
            expectTrue(share.contains("manager") && share.contains("editor"), share)
        }
    }

    @Test func `a user's grants and links are listed until their file is deleted`() throws {
        try Self.run { ada, ben, plans in
            let offer = try await ada.create("ada/offer")
            for (file, label) in [(plans, "first"), (offer, "second")] {
                _ = try await ada.link(file, ["label": "\(label)"])
                try await ada.grant("viewer", on: file, to: "ben")
            }
            func shares() async throws -> Set<String> {
                let list = try await ada.at(2).get("shares/by-me")
                let grants = list.rows("grants", "username", "through.path")
                return Set(grants + list.rows("links", "label", "file.path"))
            }
            let kept: Set = ["ben ada/secret/plans", "first ada/secret/plans"]
            expectEqual(try await shares(), kept.union(["ben ada/offer", "second ada/offer"]))
            try await ben.get("shares/by-me").has(["links": []])
            try await ada.expect(200, "DELETE files/\(offer)")
            expectEqual(try await shares(), kept)
        }
    }
}
