import CacheNode
import Formats
import HTTPSyntax
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// What a cache node does when it lacks the cluster, or space on its disk.
@Suite struct OutageTests {
    @Test func `a removed node stops serving, whatever its staleness bound`() throws {
        try Branch.run(maxStaleness: .seconds(3_600)) { branch in
            let url = try await branch.publish("a", [1]).url
            try await branch.cache(url, [1])
            let cluster = branch.testbed.cluster
            try await cluster.remove(branch.cache.id, isLost: false, by: cluster.makeOperator())
            try await branch.ben.wait(.seconds(4))
            try await branch.visitor.expect(503, "GET \(url)")
            let readiness = try await branch.visitor.request("GET /readyz")
            #expect(readiness.status == .unavailable)
            expectEqual(readiness.text, "removed from the cluster\n")
        }
    }

    @Test func `in an outage, a reload uses the lease and a browser gets a readable error`() throws
    {
        try Branch.run(maxStaleness: .seconds(3_600)) { branch in
            let id = try await branch.publish("a", [1]).id
            let link = try await branch.ben.link(id).string("path")
            try await branch.settle()
            try await branch.cache(link, [1])
            branch.cutOff()
            for control in ["no-cache", "max-age=0"] {
                try await branch.download(link, [1], headers: ["Cache-Control": control])
            }
            let page = try await branch.visitor.expect(
                503, "GET \(link)", headers: ["Accept": "text/html"])
            expectEqual(page.text, "This cache node can't reach the cluster; try again\n")
        }
    }

    enum Recovery: CaseIterable { case sameEdge, otherEdge, restartedEdge, overwritten, renamed }

    @Test(.full, arguments: Recovery.allCases)
    func `a cold download pauses, and continues with its own version`(recovery: Recovery) throws {
        try Branch.run { branch in
            let (content, network) = (bytes(5 << 20), branch.testbed.simulator.network)
            let id = try await branch.publish("a", content).id
            let link = try await branch.ben.link(id).string("path")
            let edge = try #require(branch.cache.edge)
            network.setDelay(.milliseconds(40), at: branch.cache.machine)
            let download = try await branch.open("GET \(link)")
            var received = OpenRequest.Received?.none
            for _ in 0..<100 where received?.bytes.isEmpty != false {
                received = try await download.read(for: .milliseconds(50))
            }
            branch.cutOff()
            if recovery == .overwritten {
                try await branch.ben.expect(200, "PUT content/ben/a", body: bytes(5 << 20, 2))
            }
            if recovery == .renamed {
                try await branch.ben.expect(200, "PATCH files/\(id)", ["name": "b"])
            }
            if recovery == .restartedEdge {
                edge.crash()
                branch.testbed.cluster.restart(edge)
            }
            var body = received?.body ?? []
            for _ in 0..<(recovery == .sameEdge ? 4 : 1) {
                let paused = try await download.read(for: .seconds(11))
                #expect(!paused.isClosed)
                body += paused.bytes
            }
            let staysAtEdge = recovery == .sameEdge || recovery == .restartedEdge
            network.heal(
                [branch.cache.machine],
                branch.testbed.cluster.machines.filter { ($0 === edge) == staysAtEdge })
            let rest = try await download.read(for: .seconds(20))
            body += rest.bytes
            #expect(rest.isClosed && content.starts(with: body))
            expectEqual(body.count == content.count, recovery != .overwritten)
        }
    }

    @Test(.ci)
    func `stale-if-error ends with its period, the URL, the file and the staleness bound`()
        throws
    {
        try Branch.run(maxStaleness: .seconds(30)) { branch in
            let (ben, lasting) = (branch.ben, "max-age=1, stale-if-error=600")
            let cases: [(control: String, status: Int)] = [
                (lasting, 200), ("max-age=0, stale-if-error=600", 200),
                ("max-age=1", 503), ("max-age=1, stale-if-error=4", 503),
                (lasting + ", must-revalidate", 503), (lasting + ", no-cache", 503),
            ]
            func publish(_ name: String, _ control: String) async throws -> String {
                try await ben.expect(
                    200, "PUT /ben/\(name)", body: [1], headers: ["Cache-Control": control])
                return try await ben.get("files?path=ben/\(name)").string("id")
            }
            let id = try await publish("deleted", lasting)
            let deleted = try await ben.signedURL(of: id)
            try await branch.settle()
            try await branch.download(deleted, [1])
            try await ben.call("DELETE", "/v1/files/\(id)")
            var urls: [String] = []
            for (number, test) in cases.enumerated() {
                urls.append(try await ben.signedURL(of: publish("\(number)", test.control)))
            }
            let brief = try await ben.signedURL(of: publish("brief", lasting), ["expires_in": 5])
            try await branch.settle()
            for url in urls + [brief] { try await branch.download(url, [1]) }
            try await ben.wait(.seconds(2))
            #expect(try await !branch.download(urls[0], [1]).hasPrefix("hit"))
            try await ben.wait(.seconds(2))
            branch.cutOff()
            let early = try await branch.open("GET \(urls[0])")
            expectEqual(try await early.read(for: .seconds(3)).status, 200)
            for (url, test) in zip(urls, cases) {
                try await branch.visitor.expect(test.status, "GET \(url)")
            }
            try await branch.visitor.expect(503, "GET \(deleted)")
            #expect(try await !branch.visitor.request("GET \(brief)").status.isSuccess)
            try await ben.wait(.seconds(30))
            try await branch.visitor.expect(503, "GET \(urls[0])")
        }
    }

    @Test func `warming fails if a file, or a run of files, exceeds the disk tier`() throws {
        var settings = SimulatedClusterSettings()
        settings.access.diskCache.capacityBytes = 1_000_000
        try Branch.run(settings) { branch in
            let first = try await branch.publish("a", bytes(600_000)).url
            let second = try await branch.publish("b", bytes(600_001)).url
            let large = try await branch.publish("c", bytes(1_100_000)).url
            let warm = ["Prefer": "warm", "Range": "bytes=0-999"]
            try await branch.visitor.expect(507, "GET \(large)", headers: warm)
            for _ in 0..<2 { try await branch.visitor.expect(204, "GET \(first)", headers: warm) }
            try await branch.visitor.expect(507, "GET \(second)", headers: warm)
            try await branch.ben.wait(.seconds(4))
            try await branch.visitor.expect(204, "GET \(second)", headers: warm)
        }
    }
}
