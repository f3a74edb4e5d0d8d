import Cryptography
import Primitives
import Wire

/// The files of a repository, format 2. Integers are little-endian.
///
///     keys/<master key ID>          the version, then the repository's key in an envelope
///     packs/<random>-<header size>  a sealed header that lists the blobs, then the sealed blobs
///     backups/<time>                a sealed `BackupRecord`
///
/// *Sealed* bytes are the version (2), a random nonce, the ciphertext and the tag of AES-256-GCM.
/// Their key is derived from the repository's key and their path or `BlobID`, so they don't open
/// under another name.
package enum RepositoryFormat {
    static let keys = "keys"
    static let packs = "packs"
    static let backups = "backups"

    /// The maximum size of a blob or of a backup's file, before compression.
    static let maxBlobBytes = 256 << 20

    static let version: UInt8 = 2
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
struct BlobID: Hashable, Sendable, CustomStringConvertible {
    private let high: UInt64
    private let low: UInt64
    private var checksum: UInt32 = 0
    let isChunk: Bool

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

extension BlobID: WireMessage {
    func encode(into writer: inout ByteWriter) {
        writer.write(self.isChunk)
        writer.write(self.high)
        writer.write(self.low)
        if self.isChunk { writer.write(self.checksum) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.isChunk = try reader.readBool()
        self.high = try reader.read()
        self.low = try reader.read()
        if self.isChunk { self.checksum = try reader.read() }
    }
}

/// A blob's line in the header of its pack. Blobs follow the header in the same order.
struct PackEntry: Sendable {
    let id: BlobID
    let sealedBytes: UInt32
}

extension PackEntry: WireMessage {
    func encode(into writer: inout ByteWriter) {
        self.id.encode(into: &writer)
        writer.write(self.sealedBytes)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.id = try BlobID(from: &reader)
        self.sealedBytes = try reader.read()
    }
}

/// The blobs of a pack, in order. Their offsets, which follow the header, fit in 32 bits.
struct PackHeader: WireMessage {
    let entries: [PackEntry]

    init(_ entries: [PackEntry]) { self.entries = entries }

    func encode(into writer: inout ByteWriter) { Listed(self.entries).encode(into: &writer) }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.entries = try reader.readAll("entries")
        let size = self.entries.reduce(0) { $0 + Int($1.sealedBytes) }
        let limit = Int(UInt32.max) - RepositoryFormat.maxBlobBytes
        guard size <= limit else { throw .tooLarge(field: "pack", size: size, limit: limit) }
    }
}

/// An array as a message of its own: a pack's header, a page's layer or a list of pages.
struct Listed<Element: WireMessage>: WireMessage {
    let elements: [Element]

    init(_ elements: [Element]) { self.elements = elements }

    func encode(into writer: inout ByteWriter) {
        writer.writeArray(self.elements) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.elements = try reader.readAll("elements")
    }
}
