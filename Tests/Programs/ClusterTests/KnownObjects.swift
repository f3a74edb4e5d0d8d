import APITesting
import ChaosKit
import FileClient
import IORuntime
import Primitives
import Testing

/// A set of small inline objects, each written once, that can later be verified.
actor KnownObjects {
    private static let writers = 4

    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    private nonisolated let cluster: ProcessCluster
    private nonisolated let client: FileClient
    private nonisolated let name: String
    private nonisolated let buckets: [String]
    private nonisolated let sizeBytes: Int
    private(set) var count = 0

    /// - Parameters:
    ///   - name: The prefix of bucket names and keys.
    ///   - buckets: The number of buckets, spread evenly over the slots.
    init(on cluster: ProcessCluster, _ name: String, buckets: Int, sizeBytes: Int) {
        self.cluster = cluster
        self.loop = cluster.loop
        self.client = cluster.client()
        self.name = name
        self.buckets = BucketNames.spread(buckets, name)
        self.sizeBytes = sizeBytes
    }

    func makeBuckets() async throws {
        for bucket in self.buckets { try await self.client.objects.ensureBucket(bucket) }
    }

    /// Returns an object's key, which is never a prefix of another key.
    nonisolated func key(_ number: Int) -> String { "\(self.name)-object-\(number)." }

    private nonisolated func object(_ number: Int) -> RemotePath {
        RemotePath(bucket: self.buckets[number % self.buckets.count], key: self.key(number))
    }

    private nonisolated func content(_ number: Int) -> SeededContent {
        SeededContent(seed: UInt64(number), sizeBytes: self.sizeBytes)
    }

    /// Writes more objects, and returns when all are acknowledged.
    func write(_ more: Int) async throws {
        let numbers = self.count..<self.count + more
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in 0..<Self.writers {
                group.addTask {
                    for number in numbers where number % Self.writers == writer {
                        try await self.client.objects.put(
                            bytes: self.content(number).bytes, as: self.object(number))
                    }
                }
            }
            try await group.waitForAll()
        }
        self.count += more
    }

    /// Reads and verifies every object, round-robin through the edges of `nodes`.
    func compareAll(through nodes: [NodeID]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            let count = self.count
            for (place, node) in nodes.enumerated() {
                group.addTask {
                    let client = self.cluster.client(edgesOf: [node])
                    for number in 0..<count where number % nodes.count == place {
                        let bytes = try await client.objects.bytes(
                            of: self.object(number), limit: self.sizeBytes + 1)
                        let isSame = bytes == self.content(number).bytes
                        #expect(isSame, "\(self.object(number)) through node \(node)")
                    }
                }
            }
            try await group.waitForAll()
        }
    }
}
