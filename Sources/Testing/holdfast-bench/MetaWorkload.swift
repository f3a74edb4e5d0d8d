import Catalog
import ClusterClient
import IORuntime
import Placement
import Primitives
import Synchronization

/// Closed-loop clients that put and read small objects through one `ClusterClient`, with the same
/// retries, command IDs and connections as an edge.
struct MetaWorkload: Sendable {
    enum Kind: String, Sendable {
        case put
        /// Linearizable reads. The name comes from the load generators of other systems.
        case range
        /// Alternating puts and reads.
        case mix
    }

    static let clientCounts = 1...1_000
    static let valueSizesBytes = 1...CatalogLimits.inlineBytes
    static let keyCounts = 1...10_000_000
    static let bucketCounts = 1...64

    let kind: Kind
    let clients: Int
    let count: Int
    let span: Duration
    let valueBytes: Int
    let keys: Int
    let buckets: Int

    func run(by cluster: ClusterClient, in environment: any Environment) async throws -> BenchReport
    {
        let objects = try await BenchObjects(of: self, cluster, environment)
        if try await objects.areMissing() {
            let filling = await self.measure(
                objects, kind: .put, count: self.keys, until: Instant(nanoseconds: .max),
                environment)
            guard filling.errors == 0 else {
                throw BenchError(description: "\(filling.errors) initial puts failed")
            }
        }
        let processorBefore = ProgramEnvironment.processorTime
        let start = environment.now
        let tally = await self.measure(
            objects, kind: self.kind, count: self.count, until: start + self.span, environment)
        return BenchReport(
            operation: self.kind.rawValue, valueBytes: self.valueBytes, clients: self.clients,
            tally: tally, elapsed: environment.now - start,
            processorTime: ProgramEnvironment.processorTime - processorBefore)
    }

    private func measure(
        _ objects: BenchObjects, kind: Kind, count: Int, until end: Instant,
        _ environment: any Environment
    ) async -> BenchTally {
        let nextOperation = OperationCount()
        return await withTaskGroup(of: BenchTally.self) { group in
            for _ in 0..<self.clients {
                group.addTask {
                    await Self.client(
                        objects, kind: kind, nextOperation, count: count, until: end, environment)
                }
            }
            var sum = BenchTally()
            for await tally in group { sum.add(tally) }
            return sum
        }
    }

    private static func client(
        _ objects: BenchObjects, kind: Kind, _ nextOperation: OperationCount, count: Int,
        until end: Instant, _ environment: any Environment
    ) async -> BenchTally {
        var tally = BenchTally()
        while true {
            let number = nextOperation.next()
            let before = environment.now
            guard number < count, before < end else { return tally }
            let isPut = kind == .put || (kind == .mix && number % 2 == 1)
            // Puts are sequential, so that a long run covers every key. Reads are scattered.
            let key =
                kind == .put ? number : Int(UInt32(truncatingIfNeeded: number) &* 2_654_435_761)
            let outcome =
                isPut ? await objects.put(key) : await objects.read(key)
            tally.record(outcome, took: environment.now - before)
        }
    }
}

/// A counter that numbers the operations of all clients.
final class OperationCount: Sendable {
    private let value = Atomic<Int>(0)
    func next() -> Int { self.value.wrappingAdd(1, ordering: .relaxed).oldValue }
}

/// The objects of a workload. Each object's content is derived from its number.
struct BenchObjects: Sendable {
    private static let callTimeout: Duration = .seconds(10)

    private let cluster: ClusterClient
    private let environment: any Environment
    private let keys: Int
    private let valueBytes: Int
    private let buckets: [Bucket]
    private let etag: ObjectETag
    private let layout: LayoutVersion

    /// Creates any missing buckets.
    init(
        of workload: MetaWorkload, _ cluster: ClusterClient, _ environment: any Environment
    ) async throws {
        guard let etag = ObjectETag(String(repeating: "0", count: 32)) else {
            brokenInvariant("the ETag is valid")
        }
        guard let layout = cluster.layout else {
            throw BenchError(description: "there is no layout")
        }
        self.cluster = cluster
        self.environment = environment
        self.keys = workload.keys
        self.valueBytes = workload.valueBytes
        self.etag = etag
        self.layout = layout.version
        var buckets: [Bucket] = []
        for number in 0..<workload.buckets {
            let deadline = environment.now + Self.callTimeout
            buckets.append(try await Self.bucket(number, of: cluster, deadline: deadline))
        }
        self.buckets = buckets
    }

    private static func bucket(
        _ number: Int, of cluster: ClusterClient, deadline: Instant
    ) async throws(ClusterError) -> Bucket {
        guard let owner = OwnerID("bench"), let name = BucketName("bench-metadata-\(number)") else {
            brokenInvariant("fixed names are valid")
        }
        let key = try await cluster.generateBucketKey(for: name, deadline: deadline)
        let create = CreateBucket(name: name, owner: owner, wrappedKey: key.bytes)
        let result = try await cluster.submit(create, deadline: deadline)
        guard let bucket = try await cluster.query(BucketQuery(name), deadline: deadline).found
        else { throw .unavailable("bucket \(name): \(result)") }
        return bucket
    }

    private var deadline: Instant { self.environment.now + Self.callTimeout }

    /// Returns whether the last key is missing, which means that the initial load is incomplete.
    func areMissing() async throws -> Bool {
        let (bucket, key) = self.name(self.keys - 1)
        let query = ObjectQuery(key, in: bucket.name, withManifest: false)
        return try await self.cluster.query(query, deadline: self.deadline) == .absent
    }

    /// Submits the catalog command that an edge would for a small PUT.
    func put(_ number: Int) async -> BenchOutcome {
        let (bucket, key) = self.name(number)
        do throws(ClusterError) {
            let value = self.value(number)
            let put = PutObject(
                bucket: bucket.name, key: key, size: UInt64(value.count),
                etag: self.etag,
                sha256: [UInt8](repeating: 0x5a, count: 32),
                attributes: ObjectAttributes(contentType: "application/octet-stream"),
                content: ObjectContent(
                    .inline(name: self.cluster.makeChunkName(), sealed: value),
                    placedBy: self.layout, sealedFor: bucket.version))
            guard case .stored = try await self.cluster.submit(put, deadline: self.deadline)
            else { return .failed }
            return .done
        } catch { return .failed }
    }

    func read(_ number: Int) async -> BenchOutcome {
        let (bucket, key) = self.name(number)
        do throws(ClusterError) {
            let answer = try await self.cluster.query(
                ObjectQuery(key, in: bucket.name, withManifest: true), deadline: self.deadline)
            guard case .inline(_, let bytes) = answer.found?.manifest else { return .wrongValue }
            return bytes == self.value(number) ? .verified : .wrongValue
        } catch { return .failed }
    }

    private func name(_ number: Int) -> (Bucket, ObjectKey) {
        let number = number % self.keys
        guard let key = ObjectKey("bench/" + String(number, width: 10)) else {
            brokenInvariant("the key is valid")
        }
        return (self.buckets[number % self.buckets.count], key)
    }

    private func value(_ number: Int) -> [UInt8] {
        var state = UInt64(number % self.keys) &* 0x9e37_79b9_7f4a_7c15 &+ 1
        return (0..<self.valueBytes).map { _ in
            state ^= state << 13
            state ^= state >> 7
            state ^= state << 17
            return UInt8(ascii: "a") + UInt8(state % 26)
        }
    }
}
