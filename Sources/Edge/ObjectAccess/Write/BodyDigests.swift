import Catalog
import Cryptography
import Primitives

/// The size and digests that a client declared for a body. All are verified before it is committed.
@Memberwise package struct DeclaredBody: Equatable, Sendable {
    package var sizeBytes: UInt64?
    package var sha256: [UInt8]?
    package var md5: [UInt8]?
    /// Big-endian, as in `x-amz-checksum-crc32`.
    package var crc32: [UInt8]?
    package var crc32c: [UInt8]?
    /// Whether the client relies on the SHA-256 of the whole body, although it declares none.
    package var wantsSHA256: Bool = false
    /// Whether the client may take the ETag for the body's MD5, as those of S3 do. MD5 costs more
    /// than all else that an upload does with a byte.
    package var wantsMD5: Bool = true
    /// The checksums that a WebDAV client declares. Unlike `md5`, they don't affect the ETag.
    package var checksums: [ChecksumVerifier.Algorithm: [UInt8]] = [:]
    /// Whether to store a SHA-1, even if `checksums` has none.
    package var wantsSHA1: Bool = false
}

/// Where a body is in its file, which decides what is worth hashing while it arrives.
package enum BodyPosition: Sendable {
    /// It begins with a block.
    case aligned
    /// Its blocks are known only when the upload is completed, which hashes them.
    case unknown
    /// It is a range of a chunk, and is hashed when the chunk is rewritten as a whole.
    case provisional
}

/// Computes the digests of a body in one pass: in a drive each block's SHA-256, and those of the
/// whole that the client declares or wants. The ETag needs an MD5 or a SHA-256.
struct BodyDigests: Sendable {
    /// The digests of the whole body. At most one of the three is set.
    private var both: DualDigest?
    private var md5: MD5Digest?
    private var sha256: ResumableSHA256?
    private var verifier: ChecksumVerifier?
    private var crc32: UInt32 = 0
    private var crc32c: UInt32 = 0
    private let wantsCRC32: Bool
    private let wantsCRC32C: Bool
    private let hasBlocks: Bool
    private let hashesBlocks: Bool
    private(set) var sizeBytes: UInt64 = 0
    private var hashedBytes: UInt64 = 0
    /// `nil` during the first block if `wholeSHA256` is its hash.
    private var block: OpenBlock?

    /// A block while it arrives.
    private struct OpenBlock: Sendable {
        let start: UInt64
        /// The CRC-32 of the body up to `start`.
        let crc32Before: UInt32
        /// The digest of the SHA-256s of all earlier blocks.
        let earlierHashes: SHA256Digest
        var digest = ResumableSHA256()
    }

    /// - Parameter hasBlocks: Whether the file gets block hashes, and a CRC-32 for ZIP archives.
    init(for declared: DeclaredBody, hasBlocks: Bool = false, at position: BodyPosition = .aligned)
    {
        self.wantsCRC32 = hasBlocks || declared.crc32 != nil
        self.wantsCRC32C = declared.crc32c != nil
        self.hasBlocks = hasBlocks
        self.verifier = ChecksumVerifier(
            expecting: declared.checksums, wantsSHA1: declared.wantsSHA1)
        let isOneBlock = declared.sizeBytes ?? .max <= CatalogLimits.blockBytes
        let wantsMD5 = declared.md5 != nil || declared.wantsMD5
        let wantsSHA256 = declared.sha256 != nil || declared.wantsSHA256 || !wantsMD5
        // A body that may begin inside a block has no block boundaries to hash at. But if it fits
        // one block and its SHA-256 is computed anyway, its digest costs nothing.
        self.hashesBlocks = hasBlocks && (position == .aligned || (isOneBlock && wantsSHA256))
        if !wantsMD5 {
            self.sha256 = ResumableSHA256()
        } else if wantsSHA256 || (self.hashesBlocks && isOneBlock) {
            self.both = DualDigest()
        } else if position != .provisional || declared.md5 != nil {
            self.md5 = MD5Digest()
            if self.hashesBlocks {
                self.block = OpenBlock(start: 0, crc32Before: 0, earlierHashes: SHA256Digest())
            }
        }
    }

    mutating func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { self.update($0) } }

    mutating func update(_ bytes: UnsafeRawBufferPointer) {
        self.verifier?.update(bytes)
        var rest = bytes[...]
        while !rest.isEmpty {
            if self.hashesBlocks, self.isAtEndOfBlock {
                self.block = OpenBlock(
                    start: self.sizeBytes, crc32Before: self.crc32, earlierHashes: self.blockHashes)
            }
            let limit = self.bytesToEndOfBlock(from: self.sizeBytes)
            let part = UnsafeRawBufferPointer(rebasing: rest.prefix(limit))
            self.both?.update(part)
            self.md5?.update(part)
            if self.sha256 != nil, var block = self.block.take() {
                self.sha256?.update(part, alongside: &block.digest)
                self.block = block
            } else {
                self.sha256?.update(part)
                self.block?.digest.update(part)
            }
            let whole = self.both != nil ? 2 : self.md5 != nil || self.sha256 != nil ? 1 : 0
            let passes = whole + (self.block == nil ? 0 : 1)
            self.hashedBytes += UInt64(passes * part.count)
            if self.wantsCRC32 { self.crc32 = CRC32.of(part, after: self.crc32) }
            if self.wantsCRC32C { self.crc32c = CRC32C.of(part, after: self.crc32c) }
            self.sizeBytes += UInt64(part.count)
            rest = rest.dropFirst(part.count)
        }
    }

    private var wholeSHA256: [UInt8]? { self.both?.finish().sha256 ?? self.sha256?.finish() }

    // MARK: Blocks

    /// Returns how many more bytes end a block. A body that isn't a file has no such limit.
    func bytesToEndOfBlock(from offset: UInt64) -> Int {
        let blockBytes = CatalogLimits.blockBytes
        return self.hasBlocks ? Int(blockBytes - offset % blockBytes) : .max
    }

    var isAtEndOfBlock: Bool {
        self.sizeBytes > 0 && self.sizeBytes.isMultiple(of: CatalogLimits.blockBytes)
    }

    /// The hashes of the last block as far as it has arrived, or `nil` if blocks aren't hashed.
    var lastBlock: BlockDigest? {
        guard self.hashesBlocks, self.sizeBytes > 0 else { return nil }
        guard let block = self.block else {
            guard let sha256 = self.wholeSHA256 else { return nil }
            return BlockDigest(sizeBytes: UInt32(self.sizeBytes), sha256: sha256, crc32: self.crc32)
        }
        let size = self.sizeBytes - block.start
        // Joining is an exclusive or, so doing it again takes the earlier blocks out.
        let crc32 = CRCArithmetic.crc32.joining(
            UInt64(block.crc32Before), UInt64(self.crc32), ofBytes: size)
        return BlockDigest(
            sizeBytes: UInt32(size), sha256: block.digest.finish(), crc32: UInt32(crc32))
    }

    /// The digest of the SHA-256s of all blocks so far.
    private var blockHashes: SHA256Digest {
        var hashes = self.block?.earlierHashes ?? SHA256Digest()
        if let block = self.lastBlock { hashes.update(block.sha256) }
        return hashes
    }

    // MARK: Results

    struct Finished: Sendable {
        let sha256: [UInt8]?
        let etag: ObjectETag
        let checksums: [ObjectChecksum]
        let contentHash: [UInt8]?
        let sizeBytes: UInt64
        /// The input of MD5 and SHA-256 together.
        let hashedBytes: UInt64
    }

    /// Returns the digests, or throws if the body does not match `declared`.
    func finish(_ declared: DeclaredBody) throws -> Finished {
        if let size = declared.sizeBytes, size != self.sizeBytes {
            throw AccessError.bodyIncomplete
        }
        let (both, only) = (self.both?.finish(), self.sha256?.finish())
        let md5: [UInt8] = only != nil ? [] : both?.md5 ?? (self.md5 ?? MD5Digest()).finish()
        let etag = only.map { ObjectETag(sha256: $0) } ?? ObjectETag(digest: md5)
        var sha256 = both?.sha256 ?? only
        if let block = self.block, block.start == 0 { sha256 = block.digest.finish() }
        if let wanted = declared.sha256, wanted != sha256 {
            throw AccessError.bodyMismatch(.sha256)
        }
        if let wanted = declared.md5, wanted != md5 { throw AccessError.bodyMismatch(.md5) }
        var checksums: [ObjectChecksum] = []
        if self.wantsCRC32 {
            let crc32 = Self.bigEndian(self.crc32)
            guard declared.crc32 ?? crc32 == crc32 else { throw AccessError.bodyMismatch(.crc32) }
            checksums.append(ObjectChecksum(algorithm: .crc32, value: crc32))
        }
        if let wanted = declared.crc32c {
            guard wanted == Self.bigEndian(self.crc32c) else {
                throw AccessError.bodyMismatch(.crc32c)
            }
            checksums.append(ObjectChecksum(algorithm: .crc32c, value: wanted))
        }
        if let verifier { checksums += try verifier.finish() }
        return Finished(
            sha256: sha256, etag: etag, checksums: checksums,
            contentHash: self.hashesBlocks ? self.blockHashes.finish() : nil,
            sizeBytes: self.sizeBytes, hashedBytes: self.hashedBytes)
    }

    private static func bigEndian(_ value: UInt32) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }
}
