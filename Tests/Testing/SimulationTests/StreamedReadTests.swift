import ChunkStore
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// What a large chunk costs to read, and what happens to its fast paths under faults.
struct StreamedReadTests {
    /// Stores one chunk, by default of three slices. Its first frame is compressed, and its last is
    /// short.
    private static func run(
        isCoded: Bool = false, randomBytes: Int = 2_100_000,
        _ test: @escaping @Sendable (CodedObject) async throws -> Void
    ) throws {
        var settings = CodedObject.settings()
        settings.access.chunkBytes = 4 << 20
        settings.chunkDisks = [64 << 30]
        let body = [UInt8](repeating: 7, count: 65_536) + bytes(randomBytes)
        try CodedObject.run(settings, isCoded: isCoded, body: body) { object in
            for machine in object.cluster.machines {
                machine.chunkDisks[0].conditions.evictionProbability = 0
            }
            try await test(object)
        }
    }

    /// Reads the object, and returns the index lookups, calls and cached reads that it took.
    private static func cost(
        _ object: CodedObject, _ range: Range<Int>? = nil, through edge: SimulatedNode
    ) async throws -> [UInt64] {
        let metrics = ["store_lookups", "access_store_calls", "store_cached_reads"]
        func totals() -> [UInt64] { metrics.map { object.testbed.sum(of: "holdfast_\($0)_total") } }
        let before = totals()
        try await object.expectRead(range, through: edge)
        return zip(totals(), before).map { $0 - $1 }
    }

    @Test(.ci) func `a local chunk takes one lookup, and then neither a call nor a thread`() throws
    {
        try Self.run { object in
            let edge = object.copies[0]
            expectEqual(try await Self.cost(object, through: edge), [1, 3, 0])
            expectEqual(try await Self.cost(object, through: edge), [0, 0, 3])
            expectEqual(try await Self.cost(object, 70_000..<1_100_000, through: edge), [0, 0, 2])
            edge.chunkDisks[0].conditions.evictionProbability = 1
            expectEqual(try await Self.cost(object, through: edge), [0, 3, 0])
            edge.chunkDisks[0].state = .hung
            let start = object.testbed.simulator.now
            try await object.expectRead(through: edge)
            #expect(object.testbed.simulator.now - start < .seconds(1))
        }
    }

    @Test(.ci) func `a local chunk that isn't cached is verified by its tags alone`() throws {
        try Self.run { object in
            let edge = object.copies[0]
            edge.chunkDisks[0].conditions.evictionProbability = 1
            let counters = try #require(object.cluster.node(on: edge)?.store).counters
            let checksummed = counters.bytesChecksummed.value
            // Hedged reads, streams, and a few frames that must be moved to be decrypted.
            for _ in 0..<2 { try await object.expectRead(through: edge) }
            try await object.expectRead(10..<200_000, through: edge)
            expectEqual(counters.bytesChecksummed.value, checksummed)
            #expect(counters.framesRead.value >= 34)
        }
    }

    @Test(.ci, arguments: [false, true])
    func `only the first read of a new slice bypasses the page cache, and it is authenticated`(
        isCorrupt: Bool
    ) throws {
        try Self.run(randomBytes: 300_000) { object in
            let edge = object.copies[0]
            if isCorrupt {
                let disk = edge.chunkDisks[0]
                let path = try #require(disk.filePaths.first { $0.hasSuffix(".segment") })
                #expect(disk.flipBits(1, in: path, at: 100_000))
            }
            let counters = try #require(object.cluster.node(on: edge)?.store).counters
            try await object.expectRead(through: edge)
            expectEqual(counters.directReads.value, isCorrupt ? 0 : 1)
            expectEqual(counters.badFrames.value, isCorrupt ? 1 : 0)
            // A repair would write a new record.
            guard !isCorrupt else { return }
            try await object.expectRead(through: edge)
            expectEqual(counters.directReads.value, 1)
        }
    }

    @Test(.ci) func `a coded chunk takes one call for each slice of each data fragment`() throws {
        try Self.run(isCoded: true) { object in
            let edge = object.testbed[0]
            try await object.expectRead(through: edge)
            expectEqual(try await Self.cost(object, through: edge), [0, 5, 5])
        }
    }

    @Test func `a frame that is corrupted in the page cache is counted and not sent`() throws {
        try Self.run { object in
            let edge = object.copies[0]
            for _ in 0..<8 { try await object.expectRead(0..<200_000, through: edge) }
            let disk = edge.chunkDisks[0]
            let path = try #require(disk.filePaths.first { $0.hasSuffix(".segment") })
            #expect(disk.flipBits(1, in: path, at: 100_000))
            try await object.expectRead(0..<200_000, through: edge)
            expectEqual(object.testbed.total { $0.access.counters.stores.framesCorrupt.value }, 1)
            #expect(object.testbed.sum(of: "holdfast_access_stream_fallbacks_total") > 0)
        }
    }
}
