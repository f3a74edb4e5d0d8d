import CacheNode
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// What a cache node serves without the cluster, and what it must fetch.
@Suite struct CachingTests {
    @Test(.ci) func `a file is served the second time without asking anybody, also after a minute`()
        throws
    {
        try Branch.run { branch in
            var files: [(target: String, content: [UInt8])] = []
            for size in [0, 100, 70_000, 600_000] {
                let (id, url) = try await branch.publish("\(size)", bytes(size))
                let link = try await branch.ben.link(id).string("path")
                files += [(url, bytes(size)), (link, bytes(size))]
            }
            try await branch.settle()
            for file in files { try await branch.download(file.target, file.content) }
            try await branch.ben.wait(.seconds(61))
            branch.cutOff()
            for file in files {
                expectEqual(
                    try await branch.download(file.target, file.content), "hit; detail=memory")
            }
            let (url, content) = files[6]
            let part = try await branch.visitor.expect(
                206, "GET \(url)", headers: ["Range": "bytes=300000-300009"])
            expectEqual(part.body, Array(content[300_000..<300_010]))
            try await branch.visitor.expect(200, "HEAD \(url)")
            try await branch.visitor.expect(
                304, "GET \(url)", headers: ["If-None-Match": part.requiredHeader("etag")])
            try await branch.visitor.expect(416, "GET \(url)", headers: ["Range": "bytes=600000-"])
        }
    }

    @Test func `concurrent misses share one lease and one fetch`() throws {
        try Branch.run { branch in
            let content = bytes(100_000)
            let url = try await branch.publish("a", content).url
            let edge = try #require(branch.cache.edge)
            branch.testbed.simulator.network.clog(
                from: branch.cache.machine, to: edge, for: .milliseconds(500))
            var requests: [OpenRequest] = []
            for _ in 0..<8 { requests.append(try await branch.open("GET \(url)")) }
            for request in requests { #expect(try await request.read().body == content) }
            expectEqual([branch.requests("leased"), branch.requests("reused")], [1, 7])
            expectEqual(branch.missBytes, 100_000)
        }
    }

    @Test func `a paused download gives its memory back, and then arrives intact`() throws {
        try Branch.run { branch in
            let content = bytes(2_000_000)
            let request = try await branch.open("GET \(try await branch.publish("a", content).url)")
            let budget = try #require(branch.cache.process).slices.budget
            try await branch.ben.wait(.seconds(2))
            expectTrue(budget.held > 0)
            try await branch.ben.wait(.seconds(11))
            expectEqual(budget.held, 0)
            expectTrue(try await request.read().body == content)
        }
    }

    @Test func `a new lease finds the cached bytes, for another user and after a restart`() throws {
        try Branch.run { branch in
            let (small, large) = (bytes(70_000), bytes(600_000))
            let (id, url) = try await branch.publish("small", small)
            let largeURL = try await branch.publish("large", large).url
            try await branch.ben.expect(
                201, "POST files/\(id)/grants", ["username": "ada", "role": "viewer"])
            try await branch.settle()
            expectEqual(try await branch.download(url, small), "fwd=uri-miss")
            expectEqual(
                try await branch.download(branch.ada.signedURL(of: id), small),
                "fwd=stale; detail=memory")
            try await branch.cache(largeURL, large)
            try await branch.ben.wait(.seconds(2))
            try await branch.restartCache()
            expectEqual(try await branch.download(url, small), "fwd=stale; detail=disk")
            expectEqual(try await branch.download(largeURL, large), "fwd=stale; detail=disk")
            expectEqual(branch.missBytes, 0)
        }
    }

    @Test(.ci) func `no-store is never stored, and no-cache asks but keeps the bytes`() throws {
        try Branch.run { branch in
            let cases = [
                ("no-store", 70_000, "fwd=bypass"), ("no-store", 600_000, "fwd=bypass"),
                ("no-cache", 70_000, "fwd=stale; detail=memory"),
            ]
            for (number, (control, size, status)) in cases.enumerated() {
                expectEqual(branch.cache.process?.slices.status.memory.usedBytes, 0)
                try await branch.ben.expect(
                    200, "PUT /ben/\(number)", body: bytes(size),
                    headers: ["Cache-Control": control]
                )
                let id = try await branch.ben.get("files?path=ben/\(number)").string("id")
                let url = try await branch.ben.signedURL(of: id)
                try await branch.settle()
                try await branch.download(url, bytes(size))
                expectEqual(try await branch.download(url, bytes(size)), status)
                try await branch.ben.wait(.seconds(6))
            }
            expectEqual(branch.requests("reused"), 0)
        }
    }

    @Test func `warming puts a range on the disk without sending it`() throws {
        try Branch.run { branch in
            let content = bytes(600_000)
            let url = try await branch.publish("a", content).url
            let warm = ["Prefer": "warm", "Range": "bytes=0-999"]
            let response = try await branch.visitor.expect(204, "GET \(url)", headers: warm)
            expectEqual(response.headers.text("preference-applied"), "warm")
            try await branch.restartCache()
            expectEqual(try await branch.download(url, content), "fwd=stale; detail=disk")
            expectEqual(branch.missBytes, 600_000 - (256 << 10))
        }
    }

    @Test(.ci) func `a download with several runs of chunks survives the loss of its edge`() throws
    {
        var settings = SimulatedClusterSettings()
        settings.access.chunkBytes = 64 << 10
        try Branch.run(settings) { branch in
            let content = bytes(130 << 16)
            let url = try await branch.publish("a", content).url
            let download = try await branch.open("GET \(url)")
            try await branch.ben.wait(.seconds(1))
            let edge = try #require(branch.cache.edge)
            edge.crash()
            #expect(try await download.read(for: .seconds(30)).body == content)
            #expect(branch.cache.edge !== edge)
        }
    }

    @Test func `hits reach the audit log with both addresses, also at a shutdown`() throws {
        try Branch.run { branch in
            let url = try await branch.publish("a", [1]).url
            for _ in 0..<5 { try await branch.download(url, [1]) }
            let process = try #require(branch.cache.process)
            let deadline = branch.cache.machine.environment.now + .seconds(10)
            _ = await branch.testbed.cluster.run(on: branch.cache.machine) {
                await process.stop(by: deadline)
            }
            branch.cache.machine.crash()
            try await branch.ben.wait(.seconds(11))
            let entries = try await branch.ben.get("audit?drive=ben").list("entries")
                .filter { $0["action"] == "read" }
            expectEqual(entries.map { $0.value("count") }, [5])
            expectEqual(
                entries.first?.string("address"), "10.0.1.1 via \(branch.cache.machine.host)")
        }
    }
}
