import Cryptography
import IORuntime
import Primitives
import Wire

/// Collects blobs into packs. A blob is durable only after `flush`.
struct PackWriter {
    /// The size at which a pack is written. Its last blob may exceed it.
    static let packBytes = 32 << 20

    struct Blob: Sendable {
        let id: BlobID
        let sealed: [UInt8]
    }

    let repository: Repository
    private var blobs: [Blob] = []
    private var blobBytes = 0
    /// The metadata added so far. Empty families, for example, all have the same list of pages.
    private var added: Set<BlobID> = []
    /// The total size of the packs written so far.
    private(set) var writtenBytes: UInt64 = 0

    init(_ repository: Repository) { self.repository = repository }

    /// Compresses metadata, and encrypts any content.
    static func seal(_ content: [UInt8], as id: BlobID, for repository: Repository) async -> Blob {
        let nonce = repository.environment.randomBytes(AES256GCM.nonceSizeBytes)
        return await repository.environment.blocking(.compute) {
            let stored = id.isChunk ? content : BlobIndex.compress(content)
            return Blob(
                id: id,
                sealed: RepositoryFormat.seal(
                    stored, as: id.encoded, key: repository.key, nonce: nonce))
        }
    }

    mutating func add(_ blob: Blob) async throws(BackupError) {
        guard blob.id.isChunk || self.added.insert(blob.id).inserted else { return }
        self.blobs.append(blob)
        self.blobBytes += blob.sealed.count
        if self.blobBytes >= Self.packBytes { try await self.flush() }
    }

    mutating func flush() async throws(BackupError) {
        guard !self.blobs.isEmpty else { return }
        let header = PackHeader(
            self.blobs.map { PackEntry(id: $0.id, sealedBytes: UInt32($0.sealed.count)) })
        let headerBytes = header.encoded.count + RepositoryFormat.overheadBytes
        let name = Hex.encode(self.repository.environment.randomBytes(16))
        let path = "\(RepositoryFormat.packs)/\(name)-\(headerBytes)"
        var pack = self.repository.seal(header, for: path)
        pack.reserveCapacity(headerBytes + self.blobBytes)
        for blob in self.blobs { pack += blob.sealed }
        (self.blobs, self.blobBytes) = ([], 0)
        try await self.repository.write(path, pack)
        self.writtenBytes += UInt64(pack.count)
    }
}
