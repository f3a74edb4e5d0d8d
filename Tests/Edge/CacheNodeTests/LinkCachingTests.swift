import Catalog
import Formats
import HTTPSyntax
import Primitives
import Signing
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite(.ci) struct LinkCachingTests {
    @Test func `only plain downloads are redirected, and their visitors share one lease`() throws {
        try Branch.run { branch in
            let (content, edge) = (bytes(20_000), branch.ben.anonymous)
            let id = try await branch.publish("a.bin", content).id
            let link = try await branch.ben.link(id).string("path")
            let editable = try await branch.ben.link(id, ["role": "editor"]).string("path")
            let limited = try await branch.ben.link(id, ["max_downloads": 9]).string("path")
            try await branch.assignClients(redirects: false)
            try await edge.expect(200, "GET \(link)")
            try await branch.assignClients(redirects: true)
            for line in [
                "HEAD \(link)", "GET \(link)?show", "GET \(editable)", "GET \(limited)?ticket=1",
            ] {
                try await edge.expect(200, line)
            }
            for headers in [["User-Agent": "curl/8.5.0"], ["Accept": "text/html"]] {
                try await edge.expect(200, "GET \(link)", headers: headers)
            }
            try await branch.ben.wait(.seconds(6))
            for _ in 0..<5 {
                let file = try await branch.visitor.get(branch.redirect(of: link))
                #expect(file.body == content)
                #expect(file.requiredHeader("content-disposition").contains("a.bin"))
            }
            expectEqual(branch.requests("leased"), 1)
            branch.cutOff()
            try await branch.ben.wait(.seconds(30))
            try await edge.expect(200, "GET \(link)")
        }
    }

    @Test func `a redirect's URL has one version, and ends with its link`() throws {
        try Branch.run { branch in
            let id = try await branch.publish("a", [1]).id
            try await branch.assignClients(redirects: true)
            let changes: [JSONValue?] = [
                nil, ["password": "open sesame"], ["max_downloads": 1], ["lifetime_seconds": 1],
            ]
            for change in changes {
                let link = try await branch.ben.link(id)
                try await branch.settle()
                let url = try await branch.redirect(of: link.string("path"))
                try await branch.cache(url, [1])
                try await branch.ben.call(
                    change == nil ? "DELETE" : "PATCH",
                    "/v1/files/\(id)/links/\(link.string("id"))", change)
                try await branch.ben.wait(.milliseconds(1_100))
                try await branch.visitor.expect(403, "GET \(url)")
            }
            let link = try await branch.ben.link(id).string("path")
            let url = try await branch.redirect(of: link)
            _ = try await branch.ben.put("ben/a", "2")
            let old = try await branch.visitor.get(url)
            let new = try await branch.visitor.get(branch.redirect(of: link))
            expectEqual([old.body, new.body], [[1], [50]])
            #expect(old.requiredHeader("etag") != new.requiredHeader("etag"))
        }
    }

    @Test func `public caching has a maximum, needs an open link, and never outlasts it`() throws {
        try Branch.run { branch in
            let id = try await branch.publish("a", [1]).id
            let options: JSONValue = ["public_cache_seconds": 30, "lifetime_seconds": 40]
            let conflicts: [JSONValue] = [
                ["password": "x"], ["max_downloads": 1], ["role": "editor"],
            ]
            let link = try await branch.ben.link(id, options)
            let patch = "PATCH files/\(id)/links/\(link.string("id"))"
            for line in ["POST files/\(id)/links", patch] {
                for conflict in conflicts {
                    try await branch.ben.expect(400, line, options.with(conflict))
                }
                try await branch.ben.expect(400, line, ["public_cache_seconds": 86_401])
            }
            for allowed in [30...30, 1...20] {
                for client in [branch.visitor, branch.ben.anonymous] {
                    for method in ["HEAD", "GET", "GET"] {
                        let control = try await client.expect(
                            200, "\(method) \(link.string("path"))"
                        )
                        .requiredHeader("cache-control")
                        #expect(
                            allowed.contains { control == "public, max-age=\($0)" }, "\(control)")
                    }
                }
                if allowed.contains(30) { try await branch.ben.wait(.seconds(20)) }
            }
            try await branch.ben.expect(200, patch, ["role": "editor"])
            try await branch.ben.expect(200, patch, ["role": "viewer"])
            let file = try await branch.ben.anonymous.get(link.string("path"))
            expectEqual(file.requiredHeader("cache-control"), "private, no-cache")
        }
    }

    @Test(arguments: [
        ["Cache-Control": "public, max-age=31536000"], ["Expires": "Fri, 01 Jan 2100 00:00:00 GMT"],
    ])
    func `a file's own lifetime extends neither a link's max-age nor its Age`(own: [String: String])
        throws
    {
        try Branch.run(maxStaleness: .seconds(60)) { branch in
            let ben = branch.ben
            try await ben.expect(200, "PUT /ben/a", body: [1], headers: own)
            let id = try await ben.get("files?path=ben/a").string("id")
            let plain = try await ben.link(id).string("path")
            let cached = try await ben.link(id, ["public_cache_seconds": 5]).string("path")
            for _ in 0..<2 {
                try await ben.wait(.seconds(7))
                for client in [branch.visitor, ben.anonymous] {
                    let (first, second) = (
                        try await client.get(plain), try await client.get(cached)
                    )
                    expectEqual(first.requiredHeader("cache-control"), "private, no-cache")
                    expectEqual(second.requiredHeader("cache-control"), "public, max-age=5")
                    #expect(["0", "1"].contains(second.requiredHeader("age")))
                }
            }
            branch.cutOff()
            try await ben.wait(.seconds(7))
            let stale = try await branch.visitor.get(cached)
            expectEqual(stale.requiredHeader("cache-control"), "private, no-cache")
        }
    }
}

extension Branch {
    fileprivate func assignClients(redirects: Bool) async throws {
        let (cluster, network) = (self.testbed.cluster, try #require(IPNetwork("10.0.1.0/24")))
        try await cluster.changeCacheSite(of: self.cache.id, by: cluster.makeOperator()) {
            ($0.networks, $0.redirectsLinks) = ([network], redirects)
        }
        try await self.ben.wait(.seconds(15))
    }

    /// Returns the target to which an edge redirects a link.
    fileprivate func redirect(of link: String) async throws -> String {
        let response = try await self.ben.anonymous.expect(307, "GET \(link)")
        expectEqual(response.requiredHeader("cache-control"), "no-store")
        return "/" + response.requiredHeader("location").split(separator: "/", maxSplits: 2)[2]
    }
}
