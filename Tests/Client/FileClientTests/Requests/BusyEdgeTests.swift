import Backup
import FileClient
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Testing

/// The client adds no load to an overloaded cluster, and finishes anyway.
@Suite struct BusyEdgeTests {
    @Test(arguments: [20, 200])
    func `a refused request waits at its edge, within a budget`(refusals: Int) {
        let troubles = [FakeEdge.Trouble?](
            repeating: .status(.tooManyRequests, retryAfter: 20), count: refusals)
        let world = EdgeWorld(troubles: [troubles, troubles])
        world.store.set("box", "k", [])
        world.run { client, environment in
            let began = environment.now
            do throws(FileClientError) {
                try await client.objects.put(bytes: [1], as: RemotePath(bucket: "box", key: "k"))
            } catch { #expect("\(error)".contains("server busy")) }
            #expect(environment.now - began > .seconds(400))
            #expect(client.transferLimits(for: .upload).requestsInFlight == 1)
        }
        #expect(world.store.content("box", "k") == (refusals == 20 ? [1] : []))
        #expect(Set(world.store.requests).count == 1 && world.store.requests.count <= 31)
    }

    @Test func `refused entries are sent again, and pages shrink until they are served`() {
        let world = EdgeWorld()
        world.store.state.withLock { $0.capacity = 3 }
        world.run(configure: { ($0.credentials, $0.jobs) = (.session(Redacted("token")), 2) }) {
            client, environment in
            var path = RemotePath(bucket: "ada", key: "box")
            path.home = .sharedDrive
            for number in UInt8(1)...20 { try await environment.write("/in/\(number)", [number]) }
            let (up, down) = (TransferProgress(), TransferProgress())
            try await client.put(["/in"], to: path, progress: up) { Issue.record("\($0)") }
            try await client.get(path, into: "/out", progress: down) { Issue.record("\($0)") }
            #expect(up.counts.filesDone == 20 && down.counts.filesDone == 20)
        }
        #expect(!world.store.requests.contains { $0.contains("/v1/content") })
    }

    @Test func `a device catches up on many changes although large pages time out`() {
        let world = EdgeWorld()
        world.store.state.withLock { $0.capacity = 250 }
        world.run(configure: { $0.credentials = .session(Redacted("token")) }) { client, _ in
            let folder = RemoteFolder(
                client: client, drive: "ada", number: 99_999, restoreGeneration: "1")
            let pass = try await folder.changes(since: "12000") { _ in true }
            guard case .changes(let events, let state) = pass else {
                Issue.record("the pass ended with \(pass)")
                return
            }
            let expected = (UInt64(0)..<12_000).reversed().map { RemoteEvent.left($0) }
            #expect(events == expected && state.cursor == "0")
        }
        // It takes 48 pages, and fewer requests than that fail.
        #expect((49..<96).contains(world.store.requests.count))
    }

    @Test func `concurrent failures halve the load once, and successes restore it`() {
        var scale = LoadScale()
        for _ in 0..<5 { scale.failed(at: Instant(nanoseconds: 1)) }
        #expect([1, 1_000].map(scale.scaled) == [1, 500])
        for _ in 0..<8 { scale.succeeded() }
        #expect(scale.scaled(1_000) == 1_000)
    }

    @Test(arguments: [8, 200])
    func `a backup waits as long as its bucket asks, within a budget`(refusals: Int) {
        let troubles = [FakeEdge.Trouble?](
            repeating: .status(.tooManyRequests, retryAfter: 20), count: refusals)
        let world = EdgeWorld(troubles: [troubles])
        world.store.set("box", "k", [])
        world.run { _, environment in
            let variables = [
                "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret",
                "AWS_ENDPOINT_URL": "http://10.0.0.1:\(EdgeWorld.port)",
            ]
            let storage = try await RepositoryLocation("s3://box", variables: variables)
                .storage(environment)
            let began = environment.now
            do { try await storage.write("k", [1]) } catch { #expect(refusals == 200) }
            #expect(environment.now - began >= .seconds(160))
        }
        #expect(world.store.content("box", "k") == (refusals == 8 ? [1] : []))
        #expect(world.store.requests.count <= 31)
    }
}
