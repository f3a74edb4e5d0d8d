import Catalog
import ClusterClient
import Formats
import Gateway
import HTTPSyntax
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

extension Branch {
    fileprivate func lines(with text: String) -> [String] {
        self.testbed.simulator.trace.lines.filter { $0.containsBytes(text) }
    }

    fileprivate var proposedCommands: Int {
        let name = "holdfast_meta_commands_proposed_total"
        let cluster = self.testbed.cluster
        return cluster.machines
            .flatMap { (cluster.node(on: $0)?.registry.exposition ?? "").split(separator: "\n") }
            .filter { $0.hasPrefix(name) }
            .reduce(0) { $0 + (Int($1.split(separator: " ").last ?? "") ?? 0) }
    }

    /// Asks the edges as `holdfast access denial` does.
    fileprivate func lookUp(_ id: String?) async throws -> (rules: [String], silent: [NodeID]) {
        let cluster = self.testbed.cluster
        let admin = cluster.makeOperator()
        let found = await cluster.run(on: cluster.clientMachine) {
            try? await admin.denials(of: id)
        }
        let (records, silent) = try #require(found ?? nil)
        return (records.map(\.rule), silent)
    }

    /// Checks that the operator's lookup gives a request this rule, and one line of the log its
    /// beginning.
    fileprivate func expectRule(
        _ rule: String, of id: String, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        // A cache node reports once a second.
        try await self.ben.wait(.milliseconds(1_200))
        let lines = self.lines(with: "request=\(id) ").filter { $0.containsBytes("request denied") }
        expectEqual(lines.count, 1, "\(rule): \(lines)", sourceLocation: sourceLocation)
        let rules = try await self.lookUp(id).rules
        expectTrue(
            rules.last?.containsBytes(rule) == true, "\(rule): \(rules)",
            sourceLocation: sourceLocation)
        expectTrue(
            lines.first?.containsBytes(rules.first?.prefix(bytes: 16) ?? "?") == true,
            "\(rules): \(lines)",
            sourceLocation: sourceLocation)
    }
}

extension APIResponse {
    fileprivate var id: String { self.requiredHeader("x-amz-request-id") }
}

extension OpenRequest.Received {
    fileprivate var id: String {
        let name = "x-amz-request-id: "
        let line = self.text.split(separator: "\r\n").first { $0.hasPrefix(name) }
        return String(line?.dropFirst(name.count) ?? "none")
    }
}

@Suite(.short) struct DenialTests {
    private static var withSlots: SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.buckets += ["crew", "none", "site"].compactMap { BucketName($0) }
        return settings
    }

    @Test func `the log names the rule, under the response's ID`() throws {
        try Branch.run(Self.withSlots) { branch in
            let (ada, ben, anyone) = (branch.ada, branch.ben.at(1), branch.ada.anonymous.at(2))
            let (file, url) = try await branch.publish("a", [1])
            try await ada.expect(201, "PUT content/ada/plans", body: [1])
            try await ada.expect(201, "POST teams", ["name": "crew"])
            try await ada.expect(200, "PUT /site")
            let deny: JSONValue = [
                "Sid": "No", "Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject",
                "Resource": "arn:aws:s3:::site/a",
            ]
            try await ada.expect(204, "PUT /site?policy", ["Statement": deny])
            let viewer = try await ben.signIn(["scope": ["role": "viewer"]])
            let link = try await ben.link(file, ["password": "open sesame"]).string("path")
            let once = try await ben.link(file, ["max_downloads": 1]).string("path")
            let ticket = try await anyone.expect(303, "GET \(once)?download")
            try await anyone.expect(200, "GET \(ticket.requiredHeader("location"))")
            let hidden = "has no role on it, for ben: ada/plans: no share or team gives ben a role"
            let objects = "<Object><Key>a</Key></Object><Object><Key>b</Key></Object>"
            let forged = url.dropLast(8) + "AAAAAAAA"
            let cases: [(APIClient, Int, String, String?, String)] = [
                (anyone, 401, "GET me", nil, "the request has no credential"),
                (ben, 403, "DELETE users/ada", nil, "no administrator"),
                (ada, 403, "DELETE /site/a", nil, "statement 1 (No) of the bucket's policy"),
                (
                    ada, 200, "POST /site?delete", "<Delete>\(objects)</Delete>",
                    "a part of the request was refused"
                ),
                (viewer, 403, "DELETE files/\(file)", nil, "scope allows only the viewer role"),
                (anyone, 401, "GET \(link)?download", nil, "the request lacks its password"),
                (anyone, 403, "GET \(once)?download", nil, "reached its download limit"),
                (anyone, 404, "GET \(link.dropLast(4))AAAA", nil, "link doesn't exist"),
                (ben, 404, "GET content/ada/plans", nil, hidden),
                (ben, 404, "PUT content/ada/plans", "new", hidden),
                (ben, 404, "GET teams/crew", nil, "the team doesn't exist, or isn't the user's"),
                // The edge refuses the first of these, and the cache node itself the second.
                (branch.visitor, 401, "GET \(link)?download", nil, "lacks its password"),
                (branch.visitor, 403, "GET \(forged)", nil, "the signed URL"),
            ]
            for (client, status, line, text, rule) in cases {
                let response = try await client.request(line, text: text)
                expectEqual(response.statusCode, status, line)
                try await branch.expectRule(rule, of: response.id)
            }
            // The secret as a file's name, and wrapped by a mail client.
            try await ben.expect(404, "GET content/ada/\(link.dropFirst(3))")
            try await anyone.expect(404, "GET \(link.dropLast(21))+\(link.suffix(21))")
            try await branch.settle()
            for secret in [link.dropLast(4).suffix(16), ben.token.suffix(20), url.suffix(20)] {
                expectEqual(branch.lines(with: String(secret)), [])
            }
        }
    }

    @Test func `what hides nothing is no denial`() throws {
        try Branch.run { branch in
            let (ben, file) = (branch.ben, try await branch.publish("a", [1]).id)
            let link = try await ben.link(file, ["password": "open sesame"]).string("path")
            try await ben.expect(404, "GET content/ben/missing")
            let grant: JSONValue = ["username": "ada", "role": "viewer"]
            try await ben.call("POST", "/v1/files/ben:\(ItemNumber.root)/grants", grant)
            for _ in 0..<70 { try await branch.ada.expect(404, "GET content/ben/missing") }
            let browser = ["Accept": "text/html", "User-Agent": "Mozilla/5.0 Firefox/130.0"]
            try await ben.anonymous.expect(200, "GET \(link)", headers: browser)
            try await branch.settle()
            expectEqual(branch.lines(with: "request denied"), [])
            try await branch.expectRule(
                "role on the item is too low", of: branch.ada.expect(403, "DELETE files/\(file)").id
            )
        }
    }

    @Test(arguments: ["content/ada/NAME", "files?path=ada/NAME", "teams/NAME", "files/NAME:1"])
    func `what is hidden and what is missing get the same response`(target: String) throws {
        try Branch.run(Self.withSlots) { branch in
            try await branch.ada.expect(201, "PUT content/ada/crew", body: [1])
            try await branch.ada.expect(201, "POST teams", ["name": "crew"])
            var texts: Set<String> = []
            for name in ["crew", "none"] {
                let line = "GET " + target.replacing("NAME", with: name)
                let response = try await OpenRequest(branch.ben, line).read()
                expectEqual(response.status, 404)
                let lines = response.text.replacing(response.id, with: "").replacing(name, with: "")
                    .split(separator: "\r\n")
                texts.insert(lines.filter { !$0.hasPrefix("Date") }.joined(separator: "\n"))
            }
            expectEqual(texts.count, 1, "\(texts)")
        }
    }

    @Test func `a revoked URL has one message for its holder, and its reason in the log`() throws {
        try Branch.run { branch in
            let (ada, ben, file) = (branch.ada, branch.ben, try await branch.publish("a", [1]).id)
            func check(_ url: String, _ rule: String) async throws {
                try await ben.wait(.seconds(1))
                let response = try await ben.anonymous.expect(403, "GET \(url)")
                expectTrue(response.text.containsBytes("The URL was revoked"), response.text)
                try await branch.expectRule(rule, of: response.id)
            }
            let phone = try await ben.signIn()
            let bound = try await phone.get("/files/download/\(file)").string("download_url")
            try await phone.expect(204, "DELETE sessions/current")
            try await check(bound, "the session doesn't exist, or was revoked")

            let url = try await ben.signedURL(of: file, ["bind_session": false])
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await check(url, "the user is disabled")
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": false])
            try await ada.call("POST", "/v1/users/ben/invitation")
            try await check(url, "password or linked identity has changed")
            try await ada.call("DELETE", "/v1/users/ben?new_owner=ada")
            try await check(url, "the user was deleted")
        }
    }

    @Test func `a download or WebSocket that is cut has its reason`() throws {
        var settings = SimulatedClusterSettings()
        settings.access.cacheBytes = 32 << 20
        try Branch.run(settings) { branch in
            branch.testbed.simulator.network.streamBufferBytes = 32 << 10
            let (ben, url) = (branch.ben, try await branch.publish("a", bytes(640 << 10)).url)
            let requests = [
                try await OpenRequest(ben, "GET content/ben/a"),
                try await OpenRequest(ben, "GET notifications", headers: OpenRequest.upgrade),
                try await branch.open("GET \(url)"),
            ]
            try await branch.settle()
            try await branch.ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await ben.wait(.seconds(2))
            for request in requests {
                let response = try await request.read()
                expectTrue(response.status <= 200 && response.bytes.count < 640 << 10)
                try await branch.expectRule("the user is disabled", of: response.id)
            }
        }
    }

    @Test func `a silent edge is named, since it may have the record`() throws {
        try Branch.run { branch in
            let id = try await branch.ada.anonymous.at(2).expect(401, "GET me").id
            branch.testbed[2].crash()
            let (rules, silent) = try await branch.lookUp(id)
            expectEqual(rules, [])
            expectEqual(silent, [NodeID(3)])
        }
    }

    @Test(.full) func `a flood is bounded, evicts only its own, and costs no command`() throws {
        try Branch.run { branch in
            let (ben, anyone) = (branch.ben, branch.ada.anonymous)
            let early = try await ben.expect(404, "GET content/ada/a").id
            let line = "GET " + String(repeating: "a/", count: 500)
            let first = try await anyone.expect(401, line).id
            let before = branch.proposedCommands
            for _ in 0..<2_600 { try await anyone.expect(401, line) }
            // The leaders' duties go on meanwhile.
            let proposed = branch.proposedCommands - before
            expectTrue(before > 0 && proposed < 50, "\(before), then \(proposed)")

            try await branch.expectRule("no role", of: ben.expect(404, "GET content/ada/b").id)
            try await branch.expectRule("no role", of: early)
            try await expectEqual(branch.lookUp(first).rules, [])
            try await expectEqual(branch.lookUp(nil).rules.count, DenialList.maxCount)
            expectEqual(branch.lines(with: "request denied").count, 62)
            try await ben.wait(.seconds(60))
            expectEqual(branch.lines(with: "\"denials not logged\" count=2541 ").count, 1)
        }
    }
}
