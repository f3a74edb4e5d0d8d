import CacheNode
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Many misses at once, at a cache node 80 ms from the cluster.
@Suite struct BurstTests {
    /// Sends all requests before the edge gets any, and returns the responses and their cost.
    private static func burst(
        _ targets: [String], _ branch: Branch
    ) async throws -> (responses: [OpenRequest.Received], bytes: Int, roundTrips: Double) {
        let (network, machine) = (branch.testbed.simulator.network, branch.cache.machine)
        let before = network.receivedBytes(of: machine)
        network.clog(from: machine, to: try #require(branch.cache.edge), for: .seconds(2))
        var requests: [OpenRequest] = []
        for target in targets { requests.append(try await branch.open("GET \(target)")) }
        try await branch.settle()
        network.setDelay(.milliseconds(40), at: machine)
        network.heal()
        let began = machine.environment.now
        var responses: [OpenRequest.Received] = []
        for request in requests { responses.append(try await request.read()) }
        let roundTrips = (machine.environment.now - began) / Duration.milliseconds(80)
        return (responses, network.receivedBytes(of: machine) - before, roundTrips)
    }

    @Test(.full) func `a gallery of 200 cold images waits for few connections, and is quick`()
        throws
    {
        try Branch.run { branch in
            var urls: [String] = []
            for number in 0..<200 {
                let file = try await branch.ben.expect(
                    201, "PUT content/ben/\(number)", body: bytes(100 + number))
                urls.append(try await branch.ben.signedURL(of: file.string("id")))
            }
            let result = try await Self.burst(urls, branch)
            #expect(result.responses.map(\.body) == (0..<200).map { bytes(100 + $0) })
            // It takes 16 to 19, depending on the schedule.
            #expect(result.roundTrips < 20)
            let connections = branch.testbed.simulator.network.connectionCount(
                between: branch.cache.machine, and: try #require(branch.cache.edge))
            #expect((24...50).contains(connections))
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a small file is fetched once for 24 URLs`(isFirstRevoked: Bool) throws {
        try Branch.run { branch in
            let (content, phone) = (bytes(250 << 10), try await branch.ben.signIn())
            let id = try await branch.publish("a", content).id
            var urls = [try await phone.signedURL(of: id)]
            for _ in 1..<24 { urls.append(try await branch.ben.signIn().signedURL(of: id)) }
            expectEqual(Set(urls).count, 24)
            if isFirstRevoked { _ = try await phone.request("DELETE sessions/current") }
            try await branch.ben.wait(.seconds(2))
            let result = try await Self.burst(urls, branch)
            expectEqual(result.responses[0].status, isFirstRevoked ? 403 : 200)
            #expect(result.responses.dropFirst().allSatisfy { $0.body == content })
            #expect(result.bytes < content.count * 3 / 2)
        }
    }

    @Test func `a cold URL is presented once for 100 clients`() throws {
        try Branch.run { branch in
            let content = bytes(20_000)
            let url = try await branch.publish("a", content).url
            let result = try await Self.burst(Array(repeating: url, count: 100), branch)
            #expect(result.responses.allSatisfy { $0.body == content })
            expectEqual([branch.requests("leased"), branch.requests("reused")], [1, 99])
        }
    }

    @Test func `refusals are not fetched one after the other`() throws {
        try Branch.run { branch in
            let (id, url) = try await branch.publish("a", [1])
            try await branch.ben.call("DELETE", "/v1/files/\(id)")
            try await branch.ben.wait(.seconds(2))
            let result = try await Self.burst(Array(repeating: url, count: 20), branch)
            expectEqual(Set(result.responses.map(\.status)), [404])
            #expect(result.roundTrips < 8)
        }
    }

    @Test func `long polls and stalled uploads don't delay a miss`() throws {
        try Branch.run(allowsForwarding: true) { branch in
            let (ben, url) = (branch.ben, try await branch.publish("a", [1]).url)
            let state = try await ben.get("notifications?wait=0").string("state")
            var held: [OpenRequest] = []
            for number in 0..<40 {
                held.append(try await branch.open("GET notifications?since=\(state)", as: ben))
                held.append(
                    try await branch.open(
                        "PUT content/ben/\(number)", as: ben, headers: ["Content-Length: 9"]))
            }
            let result = try await Self.burst([url], branch)
            #expect(result.responses[0].body == [1] && result.roundTrips < 4)
            for request in held { try await request.close() }
        }
    }

    @Test(.ci) func `a request doesn't wait for an equal one in a greedy client's queue`() throws {
        try Branch.run { branch in
            let url = try await branch.publish("a", [1]).url
            let queue = try #require(branch.cache.process).origin.missQueue
            let greedy = TenantContext(.unauthenticated(from: "10.0.1.1"))
            while queue.takeNow(1, for: greedy) != nil {}
            let (testbed, cache) = (branch.testbed, branch.cache.machine)
            testbed.simulator.loop.spawn {
                _ = await testbed.send(.get, url, [], token: "", at: cache)
            }
            try await testbed.wait("the first request is queued") { _ in queue.hasWaiters }
            let other = await testbed.send(.get, url, [], token: "", at: cache, from: testbed[0])
            #expect(other?.body == [1] && queue.hasWaiters)
            try await branch.ben.wait(.seconds(36))
        }
    }

    @Test func `a reader doesn't wait for a slice in a greedy tenant's queue`() throws {
        try Branch.run { branch in
            let content = bytes(2 << 20)
            let (id, url) = try await branch.publish("a", content)
            let link = try await branch.ben.link(id).string("path")
            try await branch.settle()
            func open(_ target: String, frame: Int) async throws -> OpenRequest {
                let range = "Range: bytes=\(frame << 16)-\(frame << 16)"
                return try await branch.open(
                    "GET \(target)", headers: [range, "Connection: close"])
            }
            _ = try await open(url, frame: 0).read()
            _ = try await open(link, frame: 1).read()
            // One connection remains.
            let queue = try #require(branch.cache.process).origin.missQueue
            for number in 0..<31 { _ = queue.takeNow(1, for: TenantContext(.user("\(number)"))) }
            let (network, cache) = (branch.testbed.simulator.network, branch.cache.machine)
            network.clog(from: cache, to: try #require(branch.cache.edge), for: .seconds(2))
            var greedy: [OpenRequest] = []
            for frame in 2...30 { greedy.append(try await open(url, frame: frame)) }
            try await branch.settle()
            let victim = try await open(link, frame: 30)
            network.setDelay(.milliseconds(40), at: cache)
            network.heal()
            expectEqual(try await victim.read(for: .seconds(1)).body, [content[30 << 16]])
            for request in greedy { expectEqual(try await request.read().status, 206) }
            expectEqual(queue.held, 31)
        }
    }

    @Test func `all loops together keep 32 idle connections`() throws {
        try Branch.run { branch in
            let (origin, cache) = (try #require(branch.cache.process).origin, branch.cache.machine)
            let ping = try OutgoingRequest(.get, target: CachePath.ping, host: "edge")
            for loop in cache.environment.loops {
                for _ in 0..<28 {
                    loop.spawn {
                        _ = try? await origin.send(
                            ping, in: .misses, deadline: loop.now + .seconds(1), on: loop)
                    }
                }
                try await branch.ben.wait(.seconds(2))
            }
            let count = branch.testbed.simulator.network.connectionCount(
                between: cache, and: try #require(branch.cache.edge))
            // The feed, the reports and the keys have their own.
            #expect((32...36).contains(count))
        }
    }
}
