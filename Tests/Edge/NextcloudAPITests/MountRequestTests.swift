import Formats
import SimulatedAPI
import TestSupport
import Testing

/// Shares and team drives, which sync clients see as mounts in a user's root folder.
@Suite struct MountRequestTests {
    private static let editable = "SGDNVCK"

    /// Runs a test in which `dora` has a folder `plans`, and may edit `carl`'s folder `x/Plans`.
    private static func run(
        _ test: @escaping @Sendable (_ dora: DAVClient, _ carl: DAVClient) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("plans/")
            try await carl.create("x/", "x/Plans/", "x/Plans/a/", "x/Plans/a/b.txt")
            try await carl.share("x/Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: Self.editable)
            try await test(dora, carl)
        }
    }

    @Test func `a session that may only read can't rename, hide or give up a share`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            let id = try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: Self.editable)
            let session = try await dora.api.signIn(["scope": ["role": "viewer"]])
            let reader = dora.with(password: session.token)
            try await reader.expect(403, "MOVE Plans (carl)", to: "Ours (carl)")
            try await reader.expect(403, "DELETE Plans (carl)")
            try await session.expect(403, "DELETE files/\(id)/grants/dora")
            _ = try await reader.list("Plans (carl)")
        }
    }

    @Test func `a mount that one edge has renamed can be used at once at the others`() throws {
        try Self.run { dora, _ in
            for edge in 1...2 { _ = try await dora.at(edge).list("Plans (carl)") }
            try await dora.expect(201, "MOVE Plans (carl)", to: "Ours (carl)")
            _ = try await dora.at(1).list("Ours (carl)/a")
            try await dora.at(2).expect(201, "PUT Ours (carl)/a/new", "new")
        }
    }

    @Test func `a shared file that one edge has renamed can be saved at once at another`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("note")
            _ = try await carl.share("note", with: dora)
            try await dora.api.eventually { try await dora.at(1).status("HEAD note (carl)") == 200 }
            try await dora.api.eventually { try await dora.status("HEAD note (carl)") == 200 }
            try await dora.expect(201, "MOVE note (carl)", to: "ours (carl)")
            try await dora.at(1).expect(204, "PUT ours (carl)", "new")
        }
    }

    @Test func `each edge lists shares with the permissions of their roles`() throws {
        try Self.run { dora, carl in
            try await carl.create("x/Look/", "x/Look/c.txt", "x/report.pdf")
            try await carl.share("x/Look", with: dora, as: "viewer")
            try await carl.share("x/report.pdf", with: dora)
            try await dora.waitFor("Look (carl)/", permissions: "SGDNV")
            try await dora.waitFor("report (carl).pdf", permissions: "SGDNVW")
            let permissions = try await dora.permissions()
            expectEqual(permissions["plans/"], "RGDNVCK")
            expectEqual(try await dora.at(1).permissions(), permissions)
            try await dora.list("Plans%20%28carl%29/", "oc:permissions")
                .only { $0.href == dora.root + "Plans%20%28carl%29/a/" }
                .has(["oc:permissions": "GDNVCK"])

            try await dora.expect(204, "PUT report (carl).pdf", "by dora")
            try await carl.expectFile("x/report.pdf", "by dora")
            try await dora.expect(403, "PUT Look (carl)/new.txt", "new")
            try await dora.expect(201, "COPY Look (carl)", to: dora.root + "plans/copy")
            try await dora.expectFile("plans/copy/c.txt", "old")
        }
    }

    @Test func `the root's ETag changes with the content of a share, and with nothing else`() throws
    {
        try Self.run { dora, carl in
            let root = try await dora.property("d:getetag", of: "")
            let own = try await dora.property("d:getetag", of: "plans/")
            expectEqual(try await dora.property("d:getetag", of: ""), root)
            try await carl.api.put("carl/x/elsewhere", "x")
            expectEqual(try await dora.property("d:getetag", of: ""), root)
            try await carl.api.put("carl/x/Plans/a/b.txt", "new")
            expectTrue(try await dora.property("d:getetag", of: "") != root)
            expectEqual(try await dora.property("d:getetag", of: "plans/"), own)
        }
    }

    @Test func `an ETag of the root never returns with another listing as shares come and go`()
        throws
    {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("lent/")
            var listings: [String?: [DAVItem]] = [:]
            func isMounted() async throws -> Bool {
                let listing = try await dora.list("", "d:getetag oc:permissions")
                let etag = listing.first?["d:getetag"]
                expectEqual(listings.updateValue(listing, forKey: etag) ?? listing, listing)
                return listing.contains { $0.path == "lent (carl)/" }
            }
            expectTrue(try await !isMounted())
            for role in ["viewer", "editor", "viewer"] {
                let id = try await carl.share("lent", with: dora, as: role)
                try await dora.api.eventually { try await isMounted() }
                try await carl.api.expect(204, "DELETE files/\(id)/grants/dora")
                try await dora.api.eventually { try await !isMounted() }
            }
            expectTrue(listings.count > 3)
        }
    }

    @Test func `files move between a share and the user's own drive`() throws {
        try Self.run { dora, carl in
            try await dora.create("Plans (carl)/new.txt", "Plans (carl)/deep/")
            try await dora.expect(
                201, "MOVE Plans (carl)/new.txt", to: dora.root + "plans/moved.txt")
            try await dora.expect(201, "MOVE plans/moved.txt", to: "Plans (carl)/deep/back.txt")
            try await carl.expectFile("x/Plans/deep/back.txt", "old")
            try await dora.expect(204, "DELETE Plans (carl)/deep")
        }
    }

    @Test func `a recipient renames a share only for themselves, and keeps the owner's name`()
        throws
    {
        try Self.run { dora, carl in
            let move = "MOVE Plans (carl)/"
            try await dora.expect(403, move, to: "plans/inside")
            try await dora.expect(403, move, to: "Work")
            try await dora.create("WORK (carl)/")
            try await dora.expect(405, move, to: "Work (carl)")
            try await dora.expect(204, "DELETE WORK (carl)")
            try await dora.expect(201, move, to: "WORK (carl)")
            try await dora.expect(201, "MOVE WORK (carl)", to: "Work (carl)")
            expectEqual(try await dora.permissions().keys.sorted(), ["", "Work (carl)/", "plans/"])
            try await dora.expectFile("Work (carl)/a/b.txt", "old")
            try await carl.api.get("files?path=carl/x/Plans").has(["name": "Plans"])
        }
    }

    @Test func `a share's name in another case reaches it only from a case-insensitive client`()
        throws
    {
        try Self.run { dora, _ in
            try await dora.expect(409, "MKCOL PLANS (carl)")
            try await dora.expect(409, "PUT PLANS (carl)/private")
            try await dora.expect(404, "GET PLANS (carl)/a/b.txt")
            try await dora.expect(409, "DELETE PLANS (carl)/a")
            try await dora.expect(409, "MOVE plans", to: "PLANS (carl)/copy")
            try await dora.with(agent: "WebDAVFS/3.0.0").expectFile("PLANS (carl)/a/b.txt", "old")
        }
    }

    @Test func `a share gets a new name when the files API gives its name to a folder`() throws {
        try Self.run { dora, _ in
            try await dora.expect(201, "MOVE Plans (carl)", to: "Work (carl)")
            try await dora.api.expect(201, "POST folders", ["path": "dora/Work (carl)"])
            let permissions = try await dora.permissions()
            expectEqual(permissions["Work (carl)/"], "RGDNVCK")
            expectEqual(permissions["Plans (carl 2)/"], Self.editable)
            try await dora.expectFile("Plans (carl 2)/a/b.txt", "old")
        }
    }

    @Test func `deleting a share declines it, and revoking it frees its name`() throws {
        try Self.run { dora, carl in
            let id = try await carl.id(of: "x/Plans")
            try await dora.expect(204, "DELETE Plans (carl)")
            expectEqual(try await dora.permissions().keys.sorted(), ["", "plans/"])
            try await carl.expectFile("x/Plans/a/b.txt", "old")
            try await dora.api.accept(id)
            try await dora.waitFor("Plans (carl)/", permissions: Self.editable)
            try await carl.api.expect(204, "DELETE files/\(id)/grants/dora")
            try await dora.waitFor("Plans (carl)/", permissions: nil)
            try await dora.create("Plans (carl)/")
        }
    }

    @Test func `a member can write to a team's drive but not delete it`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, _ in
            try await DAVClient.createTeam(of: dora)
            try await dora.waitFor("crew (team)/", permissions: "MGNVCK")
            try await dora.create("crew (team)/a")
            expectEqual(try await dora.property("oc:permissions", of: "crew (team)/a"), "GDNVW")
            try await dora.expect(403, "DELETE crew (team)")
            expectEqual(try await dora.api.get("content/crew/a").text, "old")
        }
    }
}
