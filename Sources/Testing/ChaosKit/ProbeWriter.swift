import FileClient
import IORuntime
import Primitives

/// An open-loop load that writes a small object to each of several buckets at a fixed rate. It
/// doesn't wait for earlier writes, so a stuck write cannot hide a recovery.
actor ProbeWriter {
    /// The number of buckets, which are spread over the slots so that every group has some.
    private static let bucketCount = 8
    /// The time between two writes to a bucket, which is the resolution of the measurement.
    private static let interval: Duration = .milliseconds(40)
    /// The maximum number of writes in flight per bucket. Further ones are skipped.
    private static let maxInFlight = 64
    private static let bodyBytes = 512

    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    private nonisolated let buckets: [String]
    /// A client of all edges, followed by one per node that avoids that node's edge.
    private nonisolated let clients: [FileClient]
    private let timeline: Timeline
    private var avoided = 0
    private var isEnding = false
    private var inFlight: [Int]
    /// The time of the last fault.
    private var faultTime: Instant?
    private var recovered: Set<Int> = []
    /// The time from the fault until every bucket had acknowledged a write begun after it.
    private(set) var recovery: Duration?

    init(on cluster: ProcessCluster) {
        self.loop = cluster.loop
        self.timeline = cluster.timeline
        let everyone = cluster.nodes
        self.clients =
            [cluster.client()]
            + everyone.map { node in cluster.client(edgesOf: everyone.filter { $0 != node }) }
        self.buckets = BucketNames.spread(Self.bucketCount, "failover")
        self.inFlight = [Int](repeating: 0, count: Self.bucketCount)
    }

    nonisolated func createBuckets() async throws(FileClientError) {
        for bucket in self.buckets { try await self.clients[0].objects.ensureBucket(bucket) }
    }

    func end() { self.isEnding = true }

    /// Avoids a node's edge from now on, or none if `node` is `nil`.
    func avoid(_ node: NodeID?) { self.avoided = Int(node?.rawValue ?? 0) }

    /// Starts measuring the recovery from a fault that is injected now.
    func startMeasuring() {
        self.faultTime = self.loop.now
        self.recovered = []
        self.recovery = nil
    }

    /// Writes until `end` is called.
    func run() async {
        await withDiscardingTaskGroup { group in
            var number = 0
            while !self.isEnding {
                for bucket in self.buckets.indices
                where self.inFlight[bucket] < Self.maxInFlight {
                    self.inFlight[bucket] += 1
                    let key = number
                    group.addTask { await self.write(key, to: bucket) }
                }
                number += 1
                do { try await self.loop.sleep(for: Self.interval) } catch { return }
            }
        }
    }

    private func write(_ number: Int, to bucket: Int) async {
        let began = self.loop.now
        let content = SeededContent(seed: UInt64(number), sizeBytes: Self.bodyBytes)
        let object = RemotePath(bucket: self.buckets[bucket], key: "\(number)")
        do throws(FileClientError) {
            try await self.clients[self.avoided].objects.put(bytes: content.bytes, as: object)
            self.acknowledged(in: bucket, began: began)
            self.timeline.operation(since: began, succeeded: true)
        } catch {
            // Failed writes are expected during an outage.
            self.timeline.operation(since: began, succeeded: false)
        }
        self.inFlight[bucket] -= 1
    }

    private func acknowledged(in bucket: Int, began: Instant) {
        guard let faultTime = self.faultTime, began >= faultTime, self.recovery == nil else {
            return
        }
        self.recovered.insert(bucket)
        if self.recovered.count == Self.bucketCount { self.recovery = self.loop.now - faultTime }
    }
}
