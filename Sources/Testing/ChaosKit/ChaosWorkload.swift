import FileClient
import IORuntime
import Primitives

/// Clients that continuously write and read through all edges, and record their operations in the
/// history.
///
/// *Uploaders* store objects under new keys, and fail over to the next edge like any client.
/// *Overwriters* repeatedly write or delete one key. They make a single attempt at a single edge,
/// because a retry could put older content over newer. *Readers* fetch random objects that have
/// been written.
package struct ChaosWorkload: Sendable {
    package static let bucketCount = 6
    private static let readerCount = 4
    /// One in this many writes of an overwriter is a delete.
    private static let writesPerRemoval: UInt64 = 8
    private static let pauseBetweenWrites: Duration = .milliseconds(20)
    private static let pauseBetweenReads: Duration = .milliseconds(10)
    private static let pauseAfterFailure: Duration = .milliseconds(100)
    /// The total long-term write rate, which is limited because test machines have small disks.
    private static let bytesPerSecond: UInt64 = 4 << 20
    static let maxObjectBytes = 10 << 20

    private let cluster: ProcessCluster
    private let history: ChaosHistory
    private let seed: UInt64
    private let began: Instant

    package init(_ cluster: ProcessCluster, _ history: ChaosHistory, seed: UInt64) {
        self.cluster = cluster
        self.history = history
        self.seed = seed
        self.began = cluster.loop.now
    }

    package static func bucketName(_ number: Int) -> String { "chaos-\(number)" }

    /// Creates the workload's buckets.
    package static func createBuckets(
        in cluster: ProcessCluster
    ) async throws(FileClientError) {
        let client = cluster.client()
        for number in 0..<Self.bucketCount {
            try await client.objects.ensureBucket(Self.bucketName(number))
        }
    }

    /// Runs all clients until `ChaosHistory.end` is called.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            for bucket in 0..<Self.bucketCount {
                group.addTask { await self.upload(to: bucket) }
                group.addTask { await self.overwrite(in: bucket) }
            }
            for number in 0..<Self.readerCount {
                group.addTask { await self.read(number) }
            }
        }
    }

    /// Returns one client's generator, derived from the seed.
    private func generator(_ kind: UInt64, _ number: Int) -> SeededGenerator {
        SeededGenerator(seed: self.seed ^ (kind << 56) ^ (UInt64(number) << 48))
    }

    // MARK: - Writing

    private func upload(to bucket: Int) async {
        var generator = self.generator(1, bucket)
        let client = self.cluster.client()
        var number = 0
        while await !self.history.isEnding {
            let object = RemotePath(bucket: Self.bucketName(bucket), key: "new/\(number)")
            let content = await self.drawContent(&generator)
            await self.write(content, to: object, bucket, client)
            number += 1
            await self.pause(for: Self.pauseBetweenWrites)
        }
    }

    private func overwrite(in bucket: Int) async {
        var generator = self.generator(2, bucket)
        var once = EdgeAttempts.Limits()
        once.maxRounds = 1
        let clients = self.cluster.nodes.map {
            self.cluster.client(edgesOf: [$0], attempts: once)
        }
        var number = 0
        while await !self.history.isEnding {
            let object = RemotePath(bucket: Self.bucketName(bucket), key: "same/\(number)")
            let client = clients[Int(generator.next() % UInt64(clients.count))]
            let isRemoval = generator.next() % Self.writesPerRemoval == 0
            let content = isRemoval ? nil : await self.drawContent(&generator)
            switch await self.write(content, to: object, bucket, client) {
            case .acknowledged: await self.pause(for: Self.pauseBetweenWrites)
            case .notSent: await self.pause(for: Self.pauseAfterFailure)
            case .unknown:
                // The write may still take effect at any time, so move on to a new key.
                number += 1
                await self.pause(for: Self.pauseAfterFailure)
            }
        }
    }

    private enum Outcome {
        case acknowledged
        /// The only edge that was tried is unreachable.
        case notSent
        case unknown
    }

    @discardableResult
    private func write(
        _ content: SeededContent?, to object: RemotePath, _ bucket: Int, _ client: FileClient
    ) async -> Outcome {
        let began = await self.history.began(object, content)
        do throws(FileClientError) {
            if let content {
                try await client.objects.put(bytes: content.bytes, as: object)
            } else {
                try await client.objects.remove(object)
            }
        } catch {
            self.cluster.timeline.operation(since: began, succeeded: false)
            if case .retriesExhausted(_, _, .unreachable, _, attempts: 1) = error {
                await self.history.wasNotSent(object)
                return .notSent
            }
            await self.history.becameUnknown(object, because: error)
            return .unknown
        }
        self.cluster.timeline.operation(since: began, succeeded: true)
        await self.history.acknowledged(object, bucket: bucket, began: began)
        return .acknowledged
    }

    /// Returns random content: mostly small, sometimes of many frames, and rarely of two chunks.
    /// Above the allowed write rate, it is always small.
    private func drawContent(_ generator: inout SeededGenerator) async -> SeededContent {
        let elapsed = self.cluster.loop.now - self.began
        let allowance = Self.bytesPerSecond * UInt64(max(0, elapsed.components.seconds) + 1)
        let isOver = await self.history.ledger.acknowledgedBytes > allowance
        let limit =
            switch (isOver, generator.next() % 100) {
            case (true, _), (false, 0..<60): 8 << 10
            case (false, 60..<90): 256 << 10
            case (false, 90..<99): 2 << 20
            case (false, _): Self.maxObjectBytes
            }
        let size = Int(generator.next() % UInt64(limit))
        return SeededContent(seed: generator.next(), sizeBytes: size)
    }

    // MARK: - Reading

    private func read(_ number: Int) async {
        var generator = self.generator(3, number)
        let client = self.cluster.client()
        while await !self.history.isEnding {
            if let object = await self.history.object(at: generator.next()) {
                await self.read(object, client, edge: "any edge", isFinal: false)
            }
            await self.pause(for: Self.pauseBetweenReads)
        }
    }

    /// Returns whether the edge responded with the object, or with its absence.
    @discardableResult
    private func read(
        _ object: RemotePath, _ client: FileClient, edge: String, isFinal: Bool
    ) async -> Bool {
        let floor = await self.history.readFloor(object)
        let began = self.cluster.loop.now
        do throws(FileClientError) {
            let bytes = try await client.objects.bytes(of: object, limit: Self.maxObjectBytes)
            self.cluster.timeline.operation(since: began, succeeded: true)
            await self.history.read(object, bytes, since: floor, edge: edge, isFinal: isFinal)
            return true
        } catch {
            self.cluster.timeline.operation(since: began, succeeded: false)
            await self.history.readFailed(object, error, edge: edge, isFinal: isFinal)
            return false
        }
    }

    /// The run has failed by then, and without a quorum each further read would wait for a timeout.
    private static let maxFinalReadFailures = 5

    /// Reads every object that was ever written, each through a single edge, using the edges of
    /// `nodes` in turn. It gives up on an edge after `maxFinalReadFailures` errors.
    package func readEverything(through nodes: [NodeID]) async {
        let objects = await self.history.ledger.objects
        await withTaskGroup(of: Void.self) { group in
            for (index, node) in nodes.enumerated() {
                group.addTask {
                    let client = self.cluster.client(edgesOf: [node])
                    var failures = 0
                    for position in stride(from: index, to: objects.count, by: nodes.count)
                    where failures < Self.maxFinalReadFailures {
                        let isAnswered = await self.read(
                            objects[position], client, edge: "node \(node)", isFinal: true)
                        if !isAnswered { failures += 1 }
                    }
                }
            }
        }
    }

    private func pause(for span: Duration) async {
        // The workload is never cancelled; the history stops it.
        do { try await self.cluster.loop.sleep(for: span) } catch { return }
    }
}
