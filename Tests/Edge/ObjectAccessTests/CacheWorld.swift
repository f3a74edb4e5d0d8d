import Catalog
import ChunkProtocol
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import TestSupport
import Testing
import Wire

/// A simulated machine with a `SliceReader` and no cluster.
struct CacheWorld: Sendable {
    let simulator = Simulator(seed: 1)
    let node: SimulatedNode
    var settings = ObjectAccessSettings()

    init(memoryBytes: Int = 0, diskBytes: Int = 64 << 20) {
        self.node = self.simulator.makeNode("cache", host: "10.0.0.1")
        self.settings.cacheBytes = memoryBytes
        self.settings.diskCache.directory = "/cache"
        self.settings.diskCache.capacityBytes = diskBytes
    }

    var loop: any EventLoop { self.node.environment.loops[0] }

    /// Runs `work` in a new process, which ends with it.
    func run(
        endingWith end: CrashKind = .killed, sourceLocation: SourceLocation = #_sourceLocation,
        _ work: @escaping @Sendable (SliceReader) async throws -> Void
    ) {
        let environment = self.node.isRunning ? self.node.environment : self.node.restart()
        self.simulator.spawn("work", on: environment.simulatedLoops[0]) {
            do {
                let slices = SliceReader(
                    self.settings, environment: environment, registry: MetricsRegistry())
                try await self.settle()
                try await work(slices)
            } catch { Issue.record("\(error)", sourceLocation: sourceLocation) }
        }
        let outcome = self.simulator.run(for: .seconds(600))
        expectEqual(outcome.ending, .finished, sourceLocation: sourceLocation)
        expectEqual(self.simulator.blockingCallsOnLoops, 0, sourceLocation: sourceLocation)
        if end == .killed { self.node.crash() } else { self.node.powerCut() }
    }

    /// Waits for the disk's queue.
    func settle() async throws { try await self.loop.sleep(for: .milliseconds(200)) }

    func reader(_ file: RemoteFile, _ slices: SliceReader) -> ObjectReader {
        ObjectReader(head: file.head, content: .chunks(file), slices: slices, loop: self.loop)
    }

    /// Reads a file, checks its bytes, and returns the tier of each slice.
    @discardableResult
    func read(
        _ file: RemoteFile, _ slices: SliceReader, _ range: Range<Int>? = nil,
        mayStore: Bool = true, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> [CacheTier?] {
        let range = range ?? 0..<file.bytes.count
        let reader = self.reader(file, slices)
        reader.mayStore = mayStore
        reader.restrict(to: UInt64(range.lowerBound)..<UInt64(range.upperBound))
        var (bytes, tiers): ([UInt8], [CacheTier?]) = ([], [])
        while let slice = try await reader.next() {
            bytes += slice
            tiers.append(reader.tier)
        }
        let isSame = SHA256.hash(bytes) == SHA256.hash(Array(file.bytes[range]))
        #expect(isSame, sourceLocation: sourceLocation)
        try await self.settle()
        return tiers
    }
}

/// A version at the far end of a line of 200 Mbit/s with a round trip of 80 ms. Each run is as
/// a cache node gets it, with derived keys.
final class RemoteFile: ChunkSource {
    private static let roundTrip = Duration.milliseconds(80)
    static let nanosecondsPerByte = 40

    let bytes: [UInt8]
    let head: ObjectHead
    let whole: ChunkRun
    private let chunksPerRun: Int
    private let sealed: [ChunkName: SealedChunk]
    private let line = Mutex((busyUntil: Instant(nanoseconds: 0), fetches: [Range<Int>]()))

    init(_ bytes: [UInt8], number: UInt64 = 1, chunkBytes: Int = 8 << 20, chunksPerRun: Int = 64)
        throws
    {
        let key = try #require(SymmetricKey(bytes: [UInt8](repeating: 7, count: 32)))
        var (chunks, sealed): ([ChunkReference], [ChunkName: SealedChunk]) = ([], [:])
        for start in stride(from: 0, to: bytes.count, by: chunkBytes) {
            let plain = Array(bytes[start...].prefix(chunkBytes))
            let name = ChunkName(high: number, low: UInt64(chunks.count))
            let chunk = SealedChunk(plain, name: name, bucketKey: key, isCompressing: false)
            sealed[name] = chunk
            chunks.append(
                ChunkReference(
                    name: name, plainLength: UInt32(plain.count),
                    sealedLength: UInt32(chunk.frames.sealedBytes)))
        }
        self.bytes = bytes
        self.whole = ChunkRun(start: 0, chunks: chunks, bucketKey: key)
        self.chunksPerRun = chunksPerRun
        self.sealed = sealed
        self.head = ObjectHead(
            version: VersionID(rawValue: 1), manifest: ManifestID(rawValue: 1), isInline: false,
            sealedFor: VersionID(rawValue: 1), size: UInt64(bytes.count),
            modified: Timestamp(milliseconds: 0), etag: try #require(ObjectETag("0")), sha256: nil,
            checksums: [], attributes: ObjectAttributes())
    }

    /// Creates a file of one slice.
    convenience init(number: UInt64 = 1) throws {
        try self.init(someBytes(100_000, seed: number), number: number)
    }

    /// The frames of every fetch so far.
    var fetches: [Range<Int>] { self.line.withLock { $0.fetches } }

    func run(at position: UInt64, deadline: Instant) throws -> ChunkRun {
        let run = self.whole.limited(from: position, maxChunks: self.chunksPerRun)
        do { return try ChunkRun(decoding: run.encoded) } catch {
            throw AccessError.broken("\(error)")
        }
    }

    func frames(_ request: FrameRequest) throws -> SealedFrames {
        guard let chunk = self.sealed[request.chunk.name] else {
            throw AccessError.unreadable("no chunk")
        }
        var joined: [UInt8] = []
        for piece in chunk.sealed { joined += piece }
        return SealedFrames(
            lengths: chunk.frames[request.frames].map { Int($0.sealedBytes) },
            body: [Array(joined[chunk.frames.sealedRange(ofFrames: request.frames)])])
    }

    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        let frames = try self.frames(request)
        // A real loop starts a reader's fetches in order, but the simulator shuffles them. The line
        // would then idle whenever the slice that the reader waits for comes last.
        let place = Int(request.chunk.name.low) * 128 + request.frames.lowerBound
        try await Self.sleep(for: .nanoseconds(place), on: loop)
        let arrival = self.line.withLock { line in
            line.fetches.append(request.frames)
            line.busyUntil =
                max(line.busyUntil, loop.now + Self.roundTrip)
                + .nanoseconds(frames.sizeBytes * Self.nanosecondsPerByte)
            return line.busyUntil
        }
        try await Self.sleep(for: arrival - loop.now, on: loop)
        return try request.verify(frames)
    }

    private static func sleep(for span: Duration, on loop: any EventLoop) async throws {
        do { try await loop.sleep(for: span) } catch { throw AccessError.unavailable("cancelled") }
    }
}
