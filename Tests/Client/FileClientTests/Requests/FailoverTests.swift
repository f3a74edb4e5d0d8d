import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import Testing

/// The client moves away from an edge that has failed, and stays with one that is slow.
@Suite struct FailoverTests {
    enum Failure: CaseIterable, Sendable { case paused, blackHoled }

    private static let path = RemotePath(bucket: "box", key: "k")

    private static func inject(_ failure: Failure, _ node: SimulatedNode, _ simulator: Simulator) {
        switch failure {
        case .paused: node.pause()
        case .blackHoled: simulator.network.isolate(node)
        }
    }

    @Test(arguments: Failure.allCases, [false, true])
    func `requests leave a silent edge within seconds, and say so`(
        failure: Failure, isConnected: Bool
    ) {
        for isSecure in [false, true] {
            let world = EdgeWorld(troubles: [[], []], isSecure: isSecure)
            world.store.set("box", "k", [])
            let (simulator, node) = (world.simulator, world.edgeNodes[0])
            let told = Mutex<[EdgeFailure]>([])
            world.run(configure: {
                $0.onRetry = { new in told.withLock { $0.append(new.failure) } }
            }) {
                client, environment in
                for _ in 0..<(isConnected ? 2 : 0) {
                    _ = try await client.objects.put(bytes: [1], as: Self.path)
                }
                Self.inject(failure, node, simulator)
                let began = environment.now
                for _ in 1...4 { _ = try await client.objects.put(bytes: [2], as: Self.path) }
                #expect(environment.now - began < .seconds(4))
            }
            #expect(told.withLock { $0 } == [.timedOut])
        }
    }

    /// The larger buffer delays the probes on the upload's path by 4 seconds.
    @Test(arguments: [(24 << 10, 1), (64 << 10, 5)])
    func `a slow upload finishes`(bufferBytes: Int, maxAttempts: Int) {
        let world = EdgeWorld(troubles: [[], []])
        world.store.set("box", "k", [])
        world.simulator.network.conditions.bytesPerSecond = 16 << 10
        world.simulator.network.streamBufferBytes = bufferBytes
        let content = noise(400 << 10)
        world.run { client, _ in _ = try await client.objects.put(bytes: content, as: Self.path) }
        #expect(world.store.requests.count { $0.contains(" PUT ") } <= maxAttempts)
        #expect(world.store.content("box", "k") == content)
    }

    @Test func `a client with one edge waits for it, and says so`() {
        let world = EdgeWorld()
        world.store.set("box", "k", [])
        let node = world.edgeNodes[0]
        // The notice itself ends the pause, so the request can finish only after one.
        world.run(configure: { $0.onWait = { _ in node.resume() } }) { client, environment in
            _ = try await client.objects.put(bytes: [0], as: Self.path)
            node.pause()
            let began = environment.now
            _ = try await client.objects.put(bytes: [1], as: Self.path)
            #expect(environment.now - began < .seconds(6))
        }
        #expect(world.store.requests.count == 2)
    }

    @Test(arguments: [1, 2])
    func `a slow request at a working edge causes no notice`(edgeCount: Int) {
        let world = EdgeWorld(troubles: Array(repeating: [], count: edgeCount))
        world.store.set("box", "k", [])
        for edge in world.edges { edge.delay.withLock { $0 = .seconds(12) } }
        let noticeCount = Mutex(0)
        world.run(configure: { $0.onWait = { _ in noticeCount.withLock { $0 += 1 } } }) {
            client, environment in
            let began = environment.now
            _ = try await client.objects.put(bytes: [1], as: Self.path)
            #expect(environment.now - began >= .seconds(12))
        }
        #expect(noticeCount.withLock { $0 } == 0)
    }

    @Test(arguments: [true, false])
    func `a lost response doesn't change the result of deleting a bucket`(exists: Bool) {
        let world = EdgeWorld(troubles: [[.cutAfter(0)]])
        if exists { world.store.state.withLock { $0.buckets["box"] = [:] } }
        world.run { client, _ in
            var isDeleted = true
            do { try await client.objects.remove(RemotePath(bucket: "box")) } catch {
                isDeleted = false
            }
            #expect(isDeleted == exists)
        }
    }
}
