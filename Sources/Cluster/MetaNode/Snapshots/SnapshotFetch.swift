import ChunkProtocol
import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Downloads a snapshot's files at a bounded rate, resuming any earlier download.
///
/// Existing files are trusted only by their checksums, and are completed or removed to match the
/// manifest. So a newer snapshot from the same node costs only its new files.
struct SnapshotFetch: Sendable {
    let group: GroupID
    let offered: OfferedSnapshot
    let directory: String
    let environment: any Environment
    let loop: any EventLoop
    let peers: any Peers
    let settings: SnapshotSettings
    let counters: SnapshotCounters
    /// Returns an error if the node is stopping or a newer snapshot was offered.
    let abortReason: @Sendable () async -> SnapshotError?

    /// The earliest time at which the rate limit allows the next request.
    private var bucket = TokenBucket(capacity: .zero)

    init(
        _ group: GroupID, _ offered: OfferedSnapshot, into directory: String, _ meta: MetaNode,
        abortReason: @escaping @Sendable () async -> SnapshotError?
    ) {
        self.group = group
        self.offered = offered
        self.directory = directory
        self.environment = meta.environment
        self.loop = meta.loop
        self.peers = meta.peers
        self.settings = meta.settings.log.snapshots
        self.counters = meta.counters.snapshots
        self.abortReason = abortReason
    }

    /// Returns once every file is complete, verified and durable.
    mutating func run() async throws -> SnapshotManifest {
        let manifest = try await self.manifest()
        try await self.prepare(for: manifest)
        for position in manifest.files.indices { try await self.fetch(position, of: manifest) }
        let directory = self.directory
        try await self.environment.withFiles { files in try files.syncDirectory(directory) }
        return manifest
    }

    private func manifest() async throws -> SnapshotManifest {
        let request = SnapshotManifestRequest(
            group: self.group, snapshot: self.offered.offer.snapshot)
        let response = try await self.call(
            PeerRequest(kind: MetaCallKind.snapshotManifest, head: request.encoded))
        let manifest = try SnapshotManifest(decoding: response.fittedMessage)
        guard manifest.anchor == self.offered.offer.anchor else { throw SnapshotError.otherState }
        return manifest
    }

    /// Creates the directory, and removes the files that cannot belong to this snapshot.
    private func prepare(for manifest: SnapshotManifest) async throws {
        let directory = self.directory
        let sizes = Dictionary(
            uniqueKeysWithValues: manifest.files.map { ($0.name, $0.sizeBytes) })
        try await self.environment.withFiles { files in
            try files.makeDirectoryDurably(directory)
            for name in try files.list(directory) {
                let path = "\(directory)/\(name)"
                guard let size = sizes[name], let status = try files.status(path),
                    status.sizeBytes <= size
                else {
                    try files.remove(path)
                    continue
                }
            }
        }
    }

    // MARK: Files

    private mutating func fetch(_ position: Int, of manifest: SnapshotManifest) async throws {
        let file = manifest.files[position]
        let path = "\(self.directory)/\(file.name)"
        for _ in 0..<SnapshotLimits.fileAttempts {
            var (size, checksum) = try await self.environment.withFiles {
                files -> (UInt64, UInt32) in
                try files.status(path) == nil ? (0, 0) : try files.checksum(of: path)
            }
            self.counters.bytesResumed.add(size)
            while size < file.sizeBytes {
                let bytes = try await self.piece(position, at: size, of: file)
                let offset = size
                try await self.environment.withFiles { files in
                    let file = try files.open(path, .openOrCreate)
                    defer { file.close() }
                    try file.write(bytes, at: offset)
                }
                checksum = CRC32C.of(bytes, after: checksum)
                size += UInt64(bytes.count)
            }
            let isComplete = size == file.sizeBytes && checksum == file.checksum
            try await self.environment.withFiles { files in
                guard isComplete else { return try files.remove(path) }
                let file = try files.open(path, .openOrCreate)
                defer { file.close() }
                try file.sync()
            }
            if isComplete { return }
        }
        throw SnapshotError.checksum(file: file.name)
    }

    private mutating func piece(
        _ position: Int, at offset: UInt64, of file: SnapshotManifest.File
    ) async throws -> [UInt8] {
        let count = min(UInt64(self.settings.pieceBytes), file.sizeBytes - offset)
        try await self.keepRate(Int(count))
        let request = SnapshotPieceRequest(
            group: self.group, snapshot: self.offered.offer.snapshot, file: UInt32(position),
            offset: offset, count: UInt32(count))
        let response = try await self.call(
            PeerRequest(kind: MetaCallKind.snapshotPiece, head: request.encoded))
        let bytes = response.body.concatenated
        var head = ByteReader(response.head)
        let recorded: UInt32 = try head.read()
        let computed = CRC32C.of(bytes)
        guard recorded == computed else {
            throw FormatError.checksumMismatch(recorded: recorded, computed: computed)
        }
        guard bytes.count == Int(count) else { throw FormatError.truncated(offset: bytes.count) }
        self.counters.piecesReceived.add()
        self.counters.bytesReceived.add(count)
        return bytes
    }

    /// Sleeps to keep the rate limit. Idle time does not allow a later burst.
    private mutating func keepRate(_ count: Int) async throws {
        let now = self.environment.now
        let start = self.bucket.repaidAt
        self.bucket.take(count, perSecond: max(self.settings.bytesPerSecond, 1), at: now)
        if start > now { try await self.loop.sleep(for: start - now) }
    }

    // MARK: Calls and files

    /// Calls the sender, retrying for a bounded time while it is unreachable.
    private func call(_ request: PeerRequest) async throws -> PeerResponse {
        var attempt = 1
        while true {
            if let reason = await self.abortReason() { throw reason }
            do throws(CallError) {
                return try await self.peers.call(
                    self.offered.from, request, lane: .bulk,
                    deadline: self.environment.now + SnapshotLimits.callTimeout)
            } catch {
                switch error {
                case .refused, .malformed, .tooLarge, .responseTooLarge, .shuttingDown, .cancelled:
                    throw error
                case .unreachable, .deadlineExceeded, .connectionLost, .overloaded:
                    guard attempt < SnapshotLimits.callAttempts else { throw error }
                }
            }
            attempt += 1
            try await self.loop.sleep(for: SnapshotLimits.callPause)
        }
    }
}
