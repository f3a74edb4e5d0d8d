import APITesting
import ChaosKit
import FileClient
import Foundation
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    @Test(.long)
    func `slots move between groups under load without a failed request`() async throws {
        try await withCluster { fixture in
            let load = SlotLoad(on: fixture.cluster)
            try await load.fill()
            async let work: Void = load.run()
            for group in [4, 2] {
                let before = await load.requests
                let output = try await fixture.holdfast([
                    "slots", "move", "--dir", fixture.cluster.plan.directory,
                    "--from", "\(SlotLoad.slots.lowerBound)",
                    "--to", "\(SlotLoad.slots.upperBound)", "--group", "\(group)",
                ])
                let last = output.split(separator: "\n").last ?? ""
                #expect(
                    last == "slots \(SlotLoad.slots.lowerBound)-\(SlotLoad.slots.upperBound) "
                        + "now belong to group \(group)")
                // Wait until every client has used every edge, including those with a stale slot
                // table.
                try await load.awaitRequests(
                    from: before, by: SlotLoad.clientCount * fixture.cluster.nodes.count * 2)
            }
            await load.end()
            await work
            #expect(await load.failures == [])
            try await load.compareAll()
        }
    }
}

/// Clients that write and read their own keys through all edges, so each knows what to expect.
/// Requests aren't retried, so any failure is visible.
private actor SlotLoad {
    /// The slots to move. In a new cluster they belong to the first data group.
    static let slots = 0...8_191
    static let clientCount = 6
    private static let bucketCount = 3
    private static let keysPerClient = 30
    private static let timeout: Duration = .seconds(90)
    /// The maximum number of failures to record.
    private static let maxFailures = 10

    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    private nonisolated let everyEdge: FileClient
    private nonisolated let edges: [FileClient]
    private nonisolated let buckets: [String]
    /// The last acknowledged content of each object.
    private var contents: [RemotePath: SeededContent] = [:]
    private var isEnding = false
    private(set) var requests = 0
    private(set) var failures: [String] = []

    init(on cluster: ProcessCluster) {
        self.loop = cluster.loop
        var once = EdgeAttempts.Limits()
        once.maxRounds = 1
        let attempts = once
        self.everyEdge = cluster.client()
        self.edges = cluster.nodes.map { cluster.client(edgesOf: [$0], attempts: attempts) }
        self.buckets = BucketNames.first(
            Self.bucketCount, "moving", in: Range(Self.slots))
    }

    /// Creates the buckets, and some objects for the move to carry.
    func fill() async throws {
        for bucket in self.buckets { try await self.everyEdge.objects.ensureBucket(bucket) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for client in 0..<Self.clientCount {
                group.addTask {
                    for number in 0..<Self.keysPerClient {
                        try await self.put(client, number, through: self.everyEdge)
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    func end() { self.isEnding = true }

    /// Waits until `more` requests have been made since the count was `before`.
    func awaitRequests(from before: Int, by more: Int) async throws {
        let end = self.loop.now + Self.timeout
        while self.requests < before + more, self.failures.isEmpty {
            guard self.loop.now < end else { throw TestError("requests have stalled") }
            try await self.loop.sleep(for: .milliseconds(20))
        }
    }

    /// Runs the clients until `end` is called.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            for client in 0..<Self.clientCount { group.addTask { await self.work(client) } }
        }
    }

    /// Reads everything through every edge.
    func compareAll() async throws {
        for object in self.contents.keys.sorted(by: { $0.description < $1.description }) {
            for (place, edge) in self.edges.enumerated() {
                let bytes = try await edge.objects.bytes(of: object, limit: 1 << 20)
                let isSame = bytes == self.contents[object]?.bytes
                #expect(isSame, "\(object) through edge \(place + 1)")
            }
        }
    }

    private func work(_ client: Int) async {
        var random = SeededGenerator(seed: UInt64(client))
        while !self.isEnding, self.failures.isEmpty {
            let number = Int.random(in: 0..<Self.keysPerClient, using: &random)
            let writer = Int.random(in: self.edges.indices, using: &random)
            let reader = Int.random(in: self.edges.indices, using: &random)
            do throws(FileClientError) {
                try await self.put(client, number, through: self.edges[writer])
                try await self.get(client, number, through: self.edges[reader])
            } catch { self.note("edges \(writer + 1) and \(reader + 1): \(error)") }
        }
    }

    private func object(_ client: Int, _ number: Int) -> RemotePath {
        RemotePath(
            bucket: self.buckets[(client + number) % self.buckets.count],
            key: "client-\(client)/\(number)")
    }

    private func put(
        _ client: Int, _ number: Int, through edge: FileClient
    ) async throws(FileClientError) {
        self.requests += 1
        // Every third object is stored in chunks, and the others inline.
        let content = SeededContent(
            seed: UInt64(self.requests), sizeBytes: self.requests % 3 == 0 ? 40_000 : 700)
        let object = self.object(client, number)
        try await edge.objects.put(bytes: content.bytes, as: object)
        self.contents[object] = content
    }

    private func get(
        _ client: Int, _ number: Int, through edge: FileClient
    ) async throws(FileClientError) {
        self.requests += 1
        let object = self.object(client, number)
        let bytes = try await edge.objects.bytes(of: object, limit: 1 << 20)
        guard bytes != self.contents[object]?.bytes else { return }
        self.note(bytes == nil ? "\(object) is not there" : "\(object) is another object")
    }

    private func note(_ failure: String) {
        guard self.failures.count < Self.maxFailures else { return }
        self.failures.append(failure)
    }
}
