import Backup
import CachePolicy
import Catalog
import ChunkProtocol
import Cryptography
import Formats
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import Settings
import SimulatedRuntime
import SyncAgent
import Wire

extension FuzzTarget {
    private static let chunk = ChunkName(high: 1, low: 2)
    private static let key = sample(SymmetricKey(bytes: Array(1...32)))
    private static let nonce: [UInt8] = Array(1...12)
    static let ring = MasterKeyRing(MasterKey(Self.key))
    private static let reportSample = """
        {"folder":"/a","remote":"d","state":"syncing","verified":"2026-01-01T00:00:00Z","files":1,\
        "folders":1,"sizeBytes":2,"pendingItems":1,"pendingBytes":1,"transferredBytes":1,\
        "transfers":[{"path":"b","isUpload":true,"doneBytes":1,"sizeBytes":2}],\
        "problems":[{"path":"c","code":"x","message":"y"}],"problemCount":2,"conflicts":["e"],\
        "conflictCount":1,"heldDeletions":1,"heldPaths":["f"],"notices":[],"ignoredCount":1,\
        "recent":[{"time":"2026-01-01T00:00:00Z","text":"g"}],"isWatching":true,"device":"h"}
        """

    /// The parsers of files.
    static let storage: [FuzzTarget] = [
        Self("disk.segment-header", bytes: Self.segmentSamples) {
            try SegmentFormat.readHeader($0[...], segment: 1, offset: 0).recordBytes
        },
        Self("disk.cache-slice", bytes: [Self.sliceSample], Self.slice),
        .text("disk.cache-name", "1-2.0.100.ab") { SliceFiles.entry(named: $0) },
        .text("disk.backup-time", "2026-12-27T10:39:20.123Z") { BackupRecord.parseTime($0) },
        .text("disk.backup-name", "packs/ab-100") { BlobIndex.headerBytes(of: $0) },
        Self(
            "disk.backup-file",
            bytes: [RepositoryFormat.seal([1], as: [2], key: Self.key, nonce: Self.nonce)]
        ) { RepositoryFormat.open($0, as: [2], key: Self.key) },
        // A page states its size, which is at most 256 MiB.
        Self("disk.backup-page", bytes: [BlobIndex.compress(Self.nonce)], fixedBytes: 257 << 20) {
            BlobIndex.decompress($0)
        },
        .text("disk.master-keys", Self.ring.text) { try MasterKeyRing(text: $0) },
        Self(
            "disk.wrapped-secret",
            bytes: [Self.ring.newest.wrap([1], context: "", nonce: Self.nonce)]
        ) { try Self.ring.unwrap($0, context: "") },
        .text("disk.node-configuration", Self.configurationSample) { text in
            try Self.roundTrip(NodeConfiguration(text: text)) { try .init(text: $0.text) }
        },
        .text("disk.failure-record", "taken\n1\nwhy", "open\n-9223372036854775808\n") {
            DiskFailureRecord(text: $0).mayRecover(at: Timestamp(milliseconds: 1))
        },
        .text("disk.state-name", "1-2") { GroupState.parse(name: $0) },
        // The limit includes OpenSSL's initialization.
        Self("disk.certificate", bytes: [Self.certificateSample], fixedBytes: 64 << 20) {
            let chain = try CertificateChain(pem: String(decoding: $0, as: UTF8.self))
            return (chain.validity, try? SignerPublicKey(bytes: chain.publicKey))
        },
        Self("disk.known-nodes", "6 10.0.0.6:9206 meta,edge\n5 removed\n") { bytes in
            try Self.withDisk { files in
                try Self.create("/d/nodes", bytes, files)
                try KnownNodes().read(from: "/d", files)
            }
        },
        Self("disk.settings", "# c\r\na = 1\nb=x y\n") {
            try SettingsFile($0, path: "", known: ["a", "b"])
        },
        Self(
            "disk.synced-folder",
            #"{"path":"/a/b","remotePath":"d","edges":["http://h"],"excludedPaths":["c"],"#
                + #""maxUploadBytesPerSecond":8192,"isPaused":false,"includesShares":true}"#
        ) { JSONValue($0)?.decode(as: SyncedFolder.self).map { ($0.id, SyncReport($0).text($0)) } },
        Self("disk.sync-report", Self.reportSample) {
            JSONValue($0)?.decode(as: SyncReport.self)?
                .text(SyncedFolder(path: "/a", remotePath: "d"))
        },
        .text("disk.media-types", "text/plain txt text # c\n") { MediaTypes(parsing: $0) },
    ]

    private static let configurationSample = """
        cluster = 000102030405060708090a0b0c0d0e0f
        node = 2
        zone = north 1
        roles = meta,store,edge
        peer = h:1
        edge = [::1]:2
        https = h:3
        admin = h:4
        peers = 1@a:1,2@h:1,3@c:1
        voters = 1,2,3
        groups = 0,1,2
        routes = 3@d:1
        """

    /// Without this, a checksum would refuse almost every input.
    static func appendingChecksum(to bytes: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeRaw(bytes)
        writer.write(CRC32C.of(bytes))
        return writer.bytes
    }

    private static func withDisk<Value>(_ work: (any FileSystem) throws -> Value) throws -> Value {
        let simulator = Simulator(seed: 1)
        defer { simulator.discard() }
        return try work(simulator.makeNode("n", host: "10.0.0.1").environment.files)
    }

    private static func create(_ path: String, _ bytes: [UInt8], _ files: any FileSystem) throws {
        let folders = path.splitBytes(separator: "/").dropLast()
        try files.makeDirectoryDurably("/" + folders.joined(separator: "/"))
        try files.replace(path, with: bytes)
    }

    private static func slice(_ bytes: [UInt8]) throws -> VerifiedFrames? {
        let entry = DiskIndex.Entry(SliceKey(chunk: Self.chunk, slice: 0), sizeBytes: bytes.count)
        let reference = ChunkReference(name: Self.chunk, plainLength: 12, sealedLength: 28)
        let request = sample(FrameRequest(0..<1, of: reference, key: Self.key))
        return try Self.withDisk { files in
            let slices = SliceFiles(in: "/d", files)
            try Self.create(slices.path(of: entry), bytes, files)
            return try slices.read(request, from: entry)
        }
    }

    private static var certificateSample: [UInt8] {
        let pair = sample(try? CertifiedKey.selfSigned(now: Timestamp(milliseconds: 0)))
        return Array(pair.certificatePEM.utf8)
    }

    private static var sliceSample: [UInt8] {
        let frame = FrameSealing(chunkKey: Self.key).seal(Self.nonce, number: 0, isLast: true)
        return [1] + SealedFrames(lengths: [frame.count], body: [frame]).encoded
    }

    private static var segmentSamples: [[UInt8]] {
        let (slot, time) = (Slot(rawValue: 3), Timestamp(milliseconds: 4))
        let record = SegmentFormat.Record(
            chunk: Self.chunk, slot: slot, storedAt: time,
            frames: [SealedFrame(sealedBytes: 100, checksum: 5)])
        let tombstones = SegmentFormat.Tombstones(
            deletedAt: time, chunks: [.init(name: Self.chunk, slot: slot)])
        return [
            SegmentFormat.header(of: record, segment: 1, offset: 0),
            Array(SegmentFormat.record(of: tombstones, segment: 1, offset: 0).prefix(64)),
        ]
    }
}
