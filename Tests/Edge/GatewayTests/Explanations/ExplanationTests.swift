import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

extension APIClient {
    /// Checks that the operator and this user both get a verdict, for a reason with these words.
    fileprivate func expectVerdict(_ isAllowed: Bool, _ query: String, because words: String = "")
        async throws
    {
        let (full, own) = (
            try await self.operatorAnswer(query), try await self.get("access?\(query)")
        )
        expectEqual(full.allowed, isAllowed, "\(query): \(full.reason)")
        own.has(["allowed": isAllowed ? true : false])
        for reason in [full.reason, own.string("reason")] where !words.isEmpty {
            expectTrue(reason.contains(words), "\(query): \(reason)")
        }
    }

    /// Returns the status and the body, without the request's ID.
    fileprivate func outcome(_ query: String) async throws -> String {
        let response = try await self.request("GET access?\(query)")
        let id = response.requiredHeader("x-amz-request-id")
        return "\(response.status.rawValue) \(response.text.replacing(id, with: ""))"
    }
}

@Suite(.ci) struct ExplanationTests {
    @Test func `the verdict on a link is the outcome of a visit`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans)
            let (url, who) = (link.string("path"), "link=\(link.string("id"))")
            let read = "action=read&path=ben/secret/plans/a.txt&\(who)"
            try await visitor.expect(200, "GET \(url)/a.txt")
            try await ben.expectVerdict(true, read, because: "viewer role on \(plans)")
            try await ben.expectVerdict(false, "action=upload&path=\(plans)/b&\(who)")
            try await ben.expectVerdict(
                false, "action=read&path=ben/secret/other.txt&\(who)", because: "no such link")
            try await ben.expect(200, "DELETE files/\(plans)")
            try await visitor.expect(404, "GET \(url)/a.txt")
            try await ben.expectVerdict(false, "action=read&path=\(plans)&\(who)", because: "trash")
        }
    }

    @Test func `the verdict in a bucket is the outcome of the request, and names the rule`() throws
    {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(200, "PUT /site")
            for key in ["open/a", "open/b", "secret"] {
                try await ada.expect(200, "PUT /site/\(key)", text: key)
            }
            try await ada.expect(
                200, "PUT /site/acl", text: "x", headers: ["x-amz-acl": "public-read"])
            func statement(_ effect: JSONValue, _ user: JSONValue, _ key: String) -> JSONValue {
                [
                    "Effect": effect, "Principal": ["AWS": user], "Action": "s3:GetObject",
                    "Resource": .text("arn:aws:s3:::site/\(key)"),
                ]
            }
            let policy = [statement("Allow", "*", "open/*"), statement("Deny", "ben", "open/b")]
            try await ada.expect(204, "PUT /site?policy", ["Statement": .array(policy)])
            let key = try await ada.expect(
                201, "POST access-keys", ["bucket": "site", "prefix": "open/", "access": "read"])
            try await ada.waitForRevocation()
            let signer = ada.anonymous.with(
                accessKey: key.string("id"), secret: key.string("secret"))
            let clients = [
                ("anonymous=true", ada.anonymous), ("user=ben", ben), ("user=ada", ada),
                ("access_key=\(key.string("id"))", signer),
            ]
            for (who, client) in clients {
                for path in ["site", "site/open/a", "site/open/b", "site/secret", "site/acl"] {
                    let status = try await client.request("GET /\(path)").status
                    try await ada.expectVerdict(status.isSuccess, "action=read&path=\(path)&\(who)")
                }
                let status = try await client.request("PUT /site/open/c", body: [1]).status
                try await ada.expectVerdict(
                    status.isSuccess, "action=write&path=site/open/c&\(who)")
            }
            let rules = [
                ("open/a", true, "statement 1"), ("open/b", false, "statement 2"),
                ("acl", true, "ACL public-read"),
            ]
            for (key, isAllowed, rule) in rules {
                try await ada.expectVerdict(
                    isAllowed, "action=s3:GetObject&path=site/\(key)&user=ben", because: rule)
            }

            let hidden = try await ben.outcome("action=read&path=missing/a&user=ben")
            expectEqual(try await ben.outcome("action=read&path=site/open/a&user=ben"), hidden)
            let unknown = try await ben.outcome("action=read&path=ben&access_key=HFUNKNOWN")
            expectEqual(try await ben.outcome("action=read&path=ben&\(clients[3].0)"), unknown)
            expectTrue(hidden.hasPrefix("404") && unknown.hasPrefix("404"), hidden + unknown)
        }
    }

    @Test func `an owner learns nothing about another user's account or teams`() throws {
        try APIClient.run(withSlotsFor: ["eve", "nobody"]) { ada, ben in
            try await ada.createTeam((try await ada.addUser("eve"), "viewer"))
            try await ben.grant("editor", on: ben.create("ben/a"), to: "crew")
            let query = "action=write&path=ben/a&user="
            let unknown = try await ben.outcome(query + "nobody").replacing("nobody", with: "eve")
            expectEqual(try await ben.outcome(query + "eve"), unknown)
            try await ben.get("access?\(query)eve").has(["allowed": false, "complete": false])
            expectTrue(try await ben.operatorAnswer(query + "eve").allowed)

            // A team's members know each other.
            try await ada.expect(204, "PUT teams/crew/members/ben", ["role": "viewer"])
            try await ada.waitForRevocation()
            try await ben.expectVerdict(true, query + "eve", because: "'a' with the team crew")
            let active = try await ben.outcome(query + "eve")
            try await ada.expect(204, "PATCH users/eve", ["disabled": true])
            try await ada.waitForRevocation()
            expectEqual(try await ben.outcome(query + "eve"), active)
            expectTrue(try await ben.operatorAnswer(query + "eve").reason.contains("disabled"))
        }
    }

    @Test func `a manager learns nothing about what lies outside their folder`() throws {
        try APIClient.run(withSlotsFor: ["eve", "missing"]) { ada, ben in
            _ = try await ada.addUser("eve")
            let gone = try await ben.create("ben/secret/plans/gone")
            try await ben.expect(200, "DELETE files/\(gone)")
            let (secret, plans) = (
                try await ben.id("ben/secret"), try await ben.id("ben/secret/plans")
            )
            try await ben.grant("editor", on: secret, to: "eve")
            let link = try await ben.link(secret).string("id")
            try await ben.grant("manager", on: plans, to: "ada")
            let query = "action=read&path=\(plans)&"
            try await ben.get("access?\(query)user=eve").has(["allowed": true])
            for who in ["user=eve", "link=\(link)"] {
                let answer = try await ada.get("access?\(query)\(who)")
                answer.has(["allowed": false, "complete": false])
                expectTrue(!answer.text.contains("secret"), answer.text)
            }
            // Ada is an administrator, which doesn't count here.
            let missing = try await ada.outcome("action=read&path=missing/a&user=eve")
            for path in ["ben", secret, gone, "ben/none", "ben:zzzz", "\(plans)/none"] {
                expectEqual(
                    try await ada.outcome("action=read&path=\(path)&user=eve"), missing, path)
            }
            expectEqual(try await ada.outcome("action=s3:GetObject&path=ben&user=eve"), missing)
        }
    }

    @Test func `a report tells an item that a 404 hides from one that is missing`() throws {
        try ShareLinkFixture.run { ben, plans, _, _ in
            let gone = try await ben.id("ben/secret/plans/a.txt")
            try await ben.expect(200, "DELETE files/\(gone)")
            try await ben.grant("editor", on: plans, to: "ada")
            let (ada, testbed) = (try #require(UserName("ada")), ben.testbed)
            let elsewhere = AccessScope(.viewer, on: DriveItem(.root, in: ada.drive))
            let cases: [(String, AccessScope?, Bool, String)] = [
                (plans, nil, false, "ada has the editor role through ben's share of 'plans'"),
                (plans, elsewhere, true, "scope doesn't cover it"),
                (gone, nil, true, "deleted before ada got access"),
                ("ben:1", nil, true, "no share or team"), ("ben:zzzz", nil, false, "doesn't exist"),
            ]
            for (id, scope, isHidden, words) in cases {
                let item = try #require(DriveItem(id: id))
                let report = try await testbed.retry {
                    await $0.withAccess(on: testbed[0]) { access, _, deadline in
                        try await DriveAccess(access).explain(
                            ItemPath(from: item.number), in: item.drive,
                            for: Subject(ada, scope: scope), deadline: deadline)
                    }
                }
                expectEqual(report.isHidden, isHidden, "\(report)")
                expectTrue("\(report)".contains(words), "\(report)")
            }
        }
    }
}
