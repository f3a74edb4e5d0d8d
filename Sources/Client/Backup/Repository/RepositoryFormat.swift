import Cryptography
import Primitives
import Wire

/// The files of a repository, format 3. Integers are little-endian.
///
///     keys/<master key ID>          the version, then the repository's key in an envelope
///     packs/<random>-<header size>  a sealed header that lists the blobs, then the sealed blobs
///     backups/<time>                a sealed `BackupRecord`
///
/// *Sealed* bytes are the version (3), a random nonce, the ciphertext and the tag of AES-256-GCM.
/// Their key is derived from the repository's key and their path or `BlobID`, so they don't open
/// under another name.
package enum RepositoryFormat {
    static let keys = "keys"
    static let packs = "packs"
    static let backups = "backups"

    /// The maximum size of a blob or of a backup's file, before compression.
    static let maxBlobBytes = 256 << 20

    static let version: UInt8 = 3
    private static let headBytes = 1 + AES256GCM.nonceSizeBytes
    static let overheadBytes = Self.headBytes + AES256GCM.tagSizeBytes

    package static func seal(_ plain: [UInt8], as name: [UInt8], key: SymmetricKey, nonce: [UInt8])
        -> [UInt8]
    {
        [Self.version] + nonce + AES256GCM.seal(plain, key: key.derived(for: name), nonce: nonce)
    }

    /// Returns `nil` unless the bytes were sealed under this name and key.
    package static func open(_ sealed: [UInt8], as name: [UInt8], key: SymmetricKey) -> [UInt8]? {
        guard sealed.count >= Self.overheadBytes, sealed[0] == Self.version else { return nil }
        return AES256GCM.open(
            sealed[Self.headBytes...], key: key.derived(for: name),
            nonce: Array(sealed[1..<Self.headBytes]))
    }
}

/// Identifies a blob: a chunk by its name and checksum, and metadata by a keyed hash.
@Wire struct BlobID: WireMessage, Hashable, CustomStringConvertible {
    private let high: UInt64
    private let low: UInt64
    let isChunk: Bool
    private var checksum: UInt32 = 0

    init(_ chunk: ChunkName, checksum: UInt32) {
        (self.high, self.low, self.isChunk) = (chunk.high, chunk.low, true)
        self.checksum = checksum
    }

    init(hashing content: [UInt8], key: SymmetricKey) {
        let hash = HMACSHA256.authenticate(content, key: key.derived(for: Array("id".utf8)).bytes)
        self.high = hash[0..<8].reduce(0) { $0 << 8 | UInt64($1) }
        self.low = hash[8..<16].reduce(0) { $0 << 8 | UInt64($1) }
        self.isChunk = false
    }

    var description: String {
        (self.isChunk ? "chunk " : "page ")
            + "\(ChunkName(high: self.high, low: self.low))"
    }
}

/// A blob's line in the header of its pack. Blobs follow the header in the same order.
@Wire struct PackEntry: WireMessage {
    let id: BlobID
    let sealedBytes: UInt32
}

/// The blobs of a pack, in order. Their offsets, which follow the header, fit in 32 bits.
@Wire struct PackHeader: WireMessage {
    @Label("_") @Limit(RepositoryFormat.maxBlobBytes) let entries: [PackEntry]

    private var isWellFormed: Bool {
        let size = self.entries.reduce(0) { $0 + Int($1.sealedBytes) }
        return size <= Int(UInt32.max) - RepositoryFormat.maxBlobBytes
    }
}

/// An array as a message of its own: a page's layer or a list of pages.
@Wire struct Listed<Element: WireMessage>: WireMessage {
    @Label("_") @Limit(RepositoryFormat.maxBlobBytes) let elements: [Element]
}
