import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// One simulated edge in front of a fake cluster.
struct AccessWorld: Sendable {
    let simulator: Simulator
    let node: SimulatedNode
    let cluster: FakeCluster
    let access: ObjectAccess
    let client: ClusterClient
    var loop: any EventLoop { self.node.environment.loops[0] }

    init(seed: UInt64 = 1, _ settings: ObjectAccessSettings = Self.small) throws {
        self.simulator = Simulator(seed: seed)
        self.node = self.simulator.makeNode("edge", host: "10.0.0.1")
        let environment = self.node.environment
        self.cluster = try FakeCluster(loop: environment.loops[0])
        var calls = ClusterClientSettings(metaNodes: [NodeID(1)])
        calls.commandsPerCall = 1
        self.client = ClusterClient(
            calls, node: NodeID(1),
            environment: environment, loop: environment.loops[0], peers: self.cluster)
        self.access = ObjectAccess(settings, environment: environment, cluster: self.client)
    }

    /// Settings with chunks of just over two frames, so that multi-chunk bodies stay small.
    static var small: ObjectAccessSettings {
        var settings = ObjectAccessSettings()
        settings.inlineBytes = 1000
        settings.chunkBytes = Self.chunkBytes
        return settings
    }

    static let chunkBytes = 150_000

    func run(
        sourceLocation: SourceLocation = #_sourceLocation,
        _ work: @escaping @Sendable () async throws -> Void
    ) {
        self.simulator.spawn("work", on: self.node.environment.simulatedLoops[0]) {
            do {
                try await self.client.start()
                try await work()
            } catch { Issue.record("\(error)", sourceLocation: sourceLocation) }
        }
        let outcome = self.simulator.run(for: .seconds(600))
        expectEqual(outcome.ending, .finished, sourceLocation: sourceLocation)
        self.simulator.discard()
    }

    func put(
        _ key: String, _ source: any BodySource, _ declared: DeclaredBody = DeclaredBody()
    ) async throws -> StoredObject {
        var options = PutOptions()
        options.declared = declared
        return try await self.access.put(
            try Self.key(key), in: try Self.bucket, source, options, on: self.loop,
            deadline: self.loop.now + .seconds(20))
    }

    func put(
        _ key: String, _ bytes: [UInt8], _ declared: DeclaredBody = DeclaredBody()
    ) async throws -> StoredObject {
        try await self.put(key, BytesSource(bytes), declared)
    }

    /// Reads a range of an object with a new reader that uses the cache.
    func get(_ key: String, _ range: Range<UInt64>? = nil) async throws -> [UInt8] {
        let reader = try await self.access.read(
            try Self.key(key), in: try Self.bucket, on: self.loop,
            deadline: self.loop.now + .seconds(20))
        reader.usesCache = true
        if let range { reader.restrict(to: range) }
        var bytes: [UInt8] = []
        while let part = try await reader.next() { bytes += part }
        return bytes
    }

    static func key(_ text: String) throws -> ObjectKey { try #require(ObjectKey(text)) }
    static var bucket: BucketName { get throws { try #require(BucketName("photos")) } }
}

/// Yields its bytes in small pieces, and then throws the given error.
final class FaultySource: BodySource {
    private var rest: ArraySlice<UInt8>
    private let error: BodyError?
    init(_ bytes: [UInt8], error: BodyError?) {
        self.rest = bytes[...]
        self.error = error
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        if self.rest.isEmpty, let error = self.error { throw error }
        let part = self.rest.prefix(min(limit, 40_000))
        self.rest = self.rest.dropFirst(part.count)
        return Array(part)
    }
}

/// Returns bytes that repeat with a prime period, so that no two frames are equal.
func someBytes(_ count: Int, seed: UInt64 = 1) -> [UInt8] {
    var generator = SeededGenerator(seed: seed)
    let period = generator.bytes(min(count, 4099))
    var bytes: [UInt8] = []
    while bytes.count < count { bytes += period.prefix(count - bytes.count) }
    return bytes
}
