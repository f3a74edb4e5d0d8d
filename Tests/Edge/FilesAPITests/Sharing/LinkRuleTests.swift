import Formats
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct LinkRuleTests {
    private static func set(_ rules: JSONValue, _ ada: APIClient) async throws {
        try await ada.expect(200, "PATCH config/links", rules)
        try await ada.waitForRevocation()
    }

    @Test func `a link without a required password can't be created, but can be fixed`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            let link = try await ben.link(plans)
            let (path, own) = (link.string("path"), "files/\(plans)/links/\(link.string("id"))")
            try await Self.set(["require_password": "on"], ada)
            try await ben.expect(403, "POST files/\(plans)/links", ["role": "uploader"])
                .has(["field": "password"]).hasCode("link-rules")
            try await ben.expect(200, "PATCH \(own)", ["label": "x"]).has([
                "status": "blocked", "detail": "an administrator requires a password for links",
            ])
            let test = try await ada.expect(200, "POST config/links/test", [:])
            expectTrue(test.text.contains("block 1 of 1 existing link"), test.text)
            try await visitor.expect(404, "GET \(path)/a.txt")
            try await ben.expect(200, "PATCH \(own)", ["password": "open sesame"])
                .has(["status": "active"])
            try await visitor.expect(401, "GET \(path)/a.txt")
            try await ben.expect(403, "PATCH \(own)", ["password": .null])

            try await Self.set(["allow": "off"], ada)
            try await ben.expect(403, "POST files/\(plans)/links", ["password": "open sesame"])
            try await ben.expect(403, "PATCH \(own)", ["label": "y"])
            try await ben.expect(204, "DELETE \(own)")
        }
    }

    @Test func `clients still get download URLs, but none that could serve as a link`() throws {
        try ShareLinkFixture.run { ben, _, visitor, ada in
            try await Self.set(["allow": "off"], ada)
            let files: JSONValue = ["files": [["path": "ben/secret/plans/a.txt"]]]
            let url = try await ben.expect(200, "POST download-urls", files).string("files.0.url")
            expectEqual(try await visitor.get(url).text, "plan a")
            for wanted in [["expires_in": 960], ["bind_session": false]] as [JSONValue] {
                try await ben.expect(403, "POST download-urls", files.with(wanted))
            }
        }
    }

    @Test func `a longest lifetime limits old and new links, and their public caching`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            let old = try await ben.link(plans, ["public_cache_seconds": 86_400])
            let target = "\(old.string("path"))/a.txt"
            try await ben.wait(.seconds(5))
            try await Self.set(["max_lifetime": "1"], ada)
            let control = try await visitor.get(target).requiredHeader("cache-control")
            expectTrue(control.contains("max-age=8639"), control)
            try await ben.expect(403, "POST files/\(plans)/links", ["lifetime_seconds": 172_800])
            try await ben.expect(
                403, "PATCH files/\(plans)/links/\(old.string("id"))", ["lifetime_seconds": .null])
            let new = try await ben.link(plans).string("path")
            for index in 0..<3 { ben.testbed[index].jumpWallClock(by: .seconds(86_400 + 60)) }
            try await ben.wait(.seconds(10))
            try await visitor.expect(404, "GET \(target)")
            try await Self.set(["max_lifetime": ""], try await ada.signIn([:]))
            try await visitor.expect(200, "GET \(target)")
            try await visitor.expect(404, "GET \(new)/a.txt")
        }
    }

    // MARK: Lists

    @Test func `administrators list and revoke all links without learning their secrets`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            try await ada.createTeam((ben, "manager"))
            var links = [try await ada.link("ada:1"), try await ben.link("crew:1")]
            for _ in 0..<3 { links.append(try await ben.link(plans, ["password": "open sesame"])) }
            func ids(_ target: String, _ client: APIClient) async throws -> [String] {
                let pages = try await client.pages(target)
                for page in pages {
                    expectTrue(page.list("links").count <= 2)
                    expectTrue(!links.contains { page.text.contains($0.string("path").suffix(12)) })
                }
                return pages.flatMap { $0.rows("links", "id") }.sorted()
            }
            let all = links.map { $0.string("id") }
            expectEqual(try await ids("links?limit=2", ada), all.sorted())
            expectEqual(try await ids("links?limit=2&user=ada", ada), [all[0]])
            expectEqual(try await ids("me/links?limit=2", ben), all.dropFirst().sorted())
            expectEqual(
                Set(try await ada.get("links").rows("links", "item")), ["ada", "crew", "plans"])
            expectTrue(try await ada.auditLog("ada").contains("linksListed ada all users"))

            try await ben.expect(404, "DELETE me/links/ada/\(all[0])")
            try await ada.expect(204, "DELETE links/ben/\(all[2])")
            try await visitor.expect(404, "GET \(links[2].string("path"))")
            expectTrue(try await ben.auditLog("ben").contains("linkDeleted ada plans"))

            try await ada.expect(204, "DELETE teams/crew/members/ben")
            try await ada.waitForRevocation()
            let lost = try await ben.get("me/links").list("links").filter { $0["drive"] == "crew" }
            expectEqual(lost.map { [$0["status"], $0["item"]] }, [["creator-lost-role", .null]])
            try await ben.expect(204, "DELETE me/links/crew/\(all[1])")
            expectEqual(try await ids("me/links?limit=2", ben), all.dropFirst(3).sorted())
        }
    }

    // MARK: Retention

    @Test func `the retention reaches every group`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(400, "PATCH config/retention", ["days": "0"])
            try await ben.expect(403, "PATCH config/retention", ["days": "1"])
            try await ada.expect(200, "PATCH config/retention", ["days": "90"])
            try await ben.get("rules").has(["retention_days": 90])
            try await ada.wait(.seconds(3))
            let test = try await ada.expect(200, "POST config/retention/test", [:])
            expectTrue(test.text.contains("from now on for 90 days"), test.text)
        }
    }
}
