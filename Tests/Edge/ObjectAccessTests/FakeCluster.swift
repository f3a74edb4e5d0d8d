import CachePolicy
import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import SimulatedRuntime
import Wire

/// How a fake store responds.
enum StoreBehavior: Sendable, Equatable {
    case healthy
    case full
    case overloaded
    case unreachable
    case slow(Duration)
    /// Accepts bodies at this rate.
    case throttled(bytesPerSecond: Int)
    /// Flips one bit in the last requested frame.
    case corrupt
    case corruptAfter(Duration)
    /// Reports a checksum mismatch for the second frame of every copy.
    case badChecksum
    /// Has lost its copies.
    case empty
    /// Fails the first chunk of every write.
    case failsFirst
}

/// Five fake nodes that act as stores and groups, and record the calls in order. It is `@unchecked
/// Sendable` because only the simulator's thread touches it.
final class FakeCluster: Peers, @unchecked Sendable {
    struct Copy {
        let request: PutChunkRequest
        let sealed: [UInt8]
    }

    var layout: Layout
    let loop: any EventLoop
    var behaviors: [NodeID: StoreBehavior] = [:]
    /// Whether the responses to applied commits are lost.
    var losesAnswersOfCommits = false
    /// Whether a bit flips in each body that the transport doesn't authenticate.
    var damagesUntaggedBodies = false
    /// Whether all metadata nodes are unreachable.
    var isMetadataSilent = false
    /// Whether completing an upload is refused because the group's disks are full.
    var isFullOnCompletion = false
    private(set) var copies: [NodeID: [ChunkName: Copy]] = [:]
    /// The store of each call for chunks.
    private(set) var storeCalls: [NodeID] = []
    private(set) var commits: [PutObject] = []
    /// The number of holders of each chunk at the time of each commit.
    private(set) var holdersAtCommit: [[Int]] = []
    private(set) var chunkReads: [NodeID] = []
    /// The frames of each read, parallel to `chunkReads`.
    private(set) var frameReads: [Range<Int>] = []
    /// The address of each response body that the transport doesn't authenticate.
    private(set) var untaggedBodies: [UnsafeRawPointer?] = []
    private(set) var queries: [AnyQuery] = []
    /// The proposed operations, except those that open command streams.
    private(set) var operations: [AnyCommand] = []
    /// The size of the largest request head.
    private(set) var longestHeadBytes = 0
    var group: FakeGroup

    static let buckets = ["photos", "archive"].compactMap { BucketName($0) }
    static let nodes = (1...5).map { NodeID(UInt32($0)) }
    static func key(of bucket: BucketName) -> [UInt8] {
        [UInt8](repeating: bucket == Self.buckets[0] ? 42 : 43, count: 32)
    }

    init(loop: any EventLoop) throws {
        self.loop = loop
        guard let owner = OwnerID("owner") else { throw StoreError.corrupt("no owner") }
        self.group = try FakeGroup(buckets: Self.buckets, owner: owner)
        self.layout = try LayoutBuilder.build(
            version: LayoutVersion(1),
            nodes: Self.nodes.map { NodeDescriptor(id: $0, zone: "z\($0.rawValue % 3)") },
            partitionBits: 8)
    }

    func send(_ node: NodeID, kind: UInt16, _ message: [UInt8], lane: Lane) {}
    func sendUrgent(_ node: NodeID, kind: UInt16, _ message: [UInt8]) {}

    func call(
        _ node: NodeID, _ request: PeerRequest, lane: Lane, deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        do { try await self.loop.sleep(for: .microseconds(500)) } catch {
            throw .cancelled(mayHaveRun: false)
        }
        self.longestHeadBytes = max(self.longestHeadBytes, request.head.count)
        if self.isMetadataSilent { throw .unreachable(node) }
        do {
            switch request.kind {
            case MetaCallKind.propose:
                let before = self.commits.count
                let answer = try self.propose(ProposeRequest.read(request).call)
                if !self.losesAnswersOfCommits || self.commits.count == before { return answer }
            case MetaCallKind.query: return try self.answer(QueryRequest.read(request).call)
            case MetaCallKind.readIndex:
                return PeerResponse(head: LeaderResponse.answer(self.group.index).encoded)
            case MetaCallKind.follow:
                return await self.answer(try FollowRequest(decoding: request.head))
            case MetaCallKind.bucketKey:
                let bucket = try BucketKeyRequest.read(request).call.bucket
                return PeerResponse(head: LeaderResponse.answer(try self.open(bucket)).encoded)
            default: break
            }
        } catch let failure as FormatError {
            throw .malformed(failure)
        } catch {
            throw .malformed(.invalid(field: "\(error)", offset: 0))
        }
        if request.kind == MetaCallKind.propose { throw .connectionLost(mayHaveRun: true) }
        return try await self.store(node, request, by: deadline)
    }
}

// MARK: - Stores

extension FakeCluster {
    private func store(
        _ node: NodeID, _ request: PeerRequest, by deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        var behavior = self.behaviors[node] ?? .healthy
        self.storeCalls.append(node)
        if behavior == .unreachable { throw .unreachable(node) }
        var delay: Duration?
        if case .slow(let span) = behavior { delay = span }
        if case .corruptAfter(let span) = behavior {
            delay = span
            behavior = .corrupt
        }
        if case .throttled(let bytesPerSecond) = behavior {
            let bytes = request.body.reduce(0) { $0 + $1.count }
            delay = .microseconds(bytes * 1_000_000 / bytesPerSecond)
        }
        if let span = delay {
            // A stream has no timer but the transport's.
            let wait = request.verifiesResponse ? min(span, deadline - self.loop.now) : span
            do { try await self.loop.sleep(for: wait) } catch { throw .cancelled(mayHaveRun: true) }
            if wait < span { throw .deadlineExceeded(mayHaveRun: true) }
        }
        do throws(FormatError) {
            if request.kind == StoreCallKind.putChunks {
                let puts = try PutChunksRequest(decoding: request.head).chunks
                let bodies = request.body.divided(into: puts.map { $0.sealedBytes })
                let answers = zip(puts, bodies).map { put, body -> PutChunkResponse in
                    if behavior == .overloaded { return .overloaded }
                    if behavior == .full { return .full }
                    if behavior == .failsFirst, put == puts[0] { return .device("EIO") }
                    self.copies[node, default: [:]][put.name] = Copy(
                        request: put, sealed: body.concatenated)
                    return .stored
                }
                return PeerResponse(head: PutChunksResponse(chunks: answers).encoded)
            }
            let reads = try ReadChunksRequest(decoding: request.head).chunks
            let found = reads.map { self.read($0, from: node, behavior) }
            var frames: [UInt8] = found.flatMap { $0.1 }
            let head = ReadChunksResponse(chunks: found.map { $0.0 }).encoded
            if request.verifiesResponse {
                if self.damagesUntaggedBodies { frames[0] ^= 1 }
                self.untaggedBodies.append(frames.withUnsafeBytes { $0.baseAddress })
                return PeerResponse(head: head, body: [frames])
            }
            let half = frames.count / 2
            return PeerResponse(head: head, body: [Array(frames[..<half]), Array(frames[half...])])
        } catch { throw .malformed(error) }
    }

    private func read(
        _ request: ReadChunkRequest, from node: NodeID, _ behavior: StoreBehavior
    ) -> (ReadChunkResponse, [UInt8]) {
        self.chunkReads.append(node)
        self.frameReads.append(request.frames)
        guard behavior != .empty, let copy = self.copies[node]?[request.name],
            request.frames.upperBound <= copy.request.frames.count
        else { return (.missing, []) }
        var lengths = copy.request.frames[request.frames].map(\.sealedBytes)
        var frames: [UInt8] = []
        for frame in request.frames {
            if behavior == .badChecksum, frame == 1 {
                lengths[frame - request.frames.lowerBound] = 0
            } else {
                let range = copy.request.frames.sealedRange(ofFrames: frame..<frame + 1)
                frames += copy.sealed[range]
            }
        }
        if behavior == .corrupt, !frames.isEmpty { frames[frames.count - 1] ^= 1 }
        let size = UInt32(copy.request.sealedBytes)
        return (.found(chunkSealedBytes: size, frameLengths: lengths), frames)
    }

    /// Removes every copy of a chunk.
    func lose(_ chunk: ChunkName) {
        for node in Self.nodes { self.copies[node]?[chunk] = nil }
    }

    func wipe(_ nodes: [NodeID]) {
        for node in nodes { self.copies[node] = nil }
    }

    var reported: [ReportBadCopy] {
        self.operations.compactMap { operation in
            guard let copy = operation.command as? ReportBadCopy else { return nil }
            return copy
        }
    }

    /// Moves all copies to these nodes and updates the catalog, as after several layout changes.
    func moveCopies(to nodes: [NodeID]) throws {
        let all = self.copies.values.reduce(into: [ChunkName: Copy]()) { all, held in
            all.merge(held) { copy, _ in copy }
        }
        self.copies = Dictionary(uniqueKeysWithValues: nodes.map { ($0, all) })
        let keys = all.keys.sorted().map { ChunkKey(slot: Self.buckets[0].slot, name: $0) }
        let layout = LayoutVersion(2)
        var operations: [AnyCommand] = [
            AnyCommand(FollowLayout(layout: layout)),
            AnyCommand(
                PlaceChunks(
                    layout: layout, uncounted: Self.nodes,
                    chunks: keys.map { PlacedChunk(key: $0, homes: nodes) })),
        ]
        operations += nodes.map { node in
            AnyCommand(ConfirmCopies(node: node, asOf: LogIndex(1 << 61), chunks: keys))
        }
        try self.group.apply(operations.map { CatalogCommand(operation: $0) })
    }

    func holders(of chunk: ChunkName) -> [NodeID] {
        Self.nodes.filter { self.copies[$0]?[chunk] != nil }
    }
}

// MARK: - Groups

extension FakeCluster {
    private func open(_ bucket: BucketName) throws(StoreError) -> BucketKeyResponse {
        guard Self.buckets.contains(bucket),
            let found = try self.group.answer(AnyQuery(BucketQuery(bucket))).found(
                by: BucketQuery.self)
        else { return .noSuchBucket }
        return .found(found.withoutKey, key: Self.key(of: bucket))
    }

    private func answer(_ request: FollowRequest) async -> PeerResponse {
        _ = await self.group.applied.wait(
            for: request.after.next, atMost: .seconds(1), on: self.loop)
        let update = self.group.ring.invalidations(after: request.after)
        return PeerResponse(
            head: (update.map { FollowResponse.invalidations($0) } ?? .nothing).encoded)
    }

    private func answer(_ request: QueryRequest) throws(StoreError) -> PeerResponse {
        let answer: CatalogAnswer
        if let known = (request.query.query as? TablesQuery)?.known {
            let groups = [GroupID.system, GroupID(1)].map {
                GroupDescriptor(id: $0, voters: Self.nodes)
            }
            let table = GroupTable(version: 1, dividingSlotsAmong: groups)
            answer = .found(
                AnyAnswer(
                    known.layout < self.layout.version
                        ? ClusterTables(layout: self.layout, groupTable: table) : ClusterTables(),
                    to: TablesQuery.self))
        } else {
            answer = try self.group.answer(request.query)
        }
        self.queries.append(request.query)
        return PeerResponse(
            fitting: LeaderResponse.answer(QueryAnswer(answer, applied: self.group.index)).encoded)
    }

    private func propose(_ request: ProposeRequest) throws -> PeerResponse {
        var results: [CommandResult] = []
        for bytes in request.commands.map(\.bytes) {
            let command = try CatalogCommand(decoding: bytes)
            if command.operation.command is CompleteUpload, self.isFullOnCompletion {
                return PeerResponse(head: ProposeResponse.refused(.diskFull).encoded)
            }
            self.note(command.operation)
            results += try self.group.apply([command])
        }
        return PeerResponse(
            head: LeaderResponse.answer(AppliedCommands(at: LogIndex(1), results: results)).encoded)
    }

    private func note(_ operation: AnyCommand) {
        if operation.command is OpenCommandStream { return }
        self.operations.append(operation)
        if let put = operation.command as? PutObject {
            self.commits.append(put)
            self.noteHolders(of: put.content)
        }
        if let put = operation.command as? PutPart, case .content(let content) = put.source {
            self.noteHolders(of: content)
        }
    }

    private func noteHolders(of content: ObjectContent) {
        guard case .chunks(let chunks) = content.manifest else { return }
        self.holdersAtCommit.append(chunks.map { self.holders(of: $0.name).count })
    }
}
