import Catalog
import Cryptography
import Primitives

/// The size and digests that a client stated for a body. All are verified before it is committed.
package struct DeclaredBody: Equatable, Sendable {
    package var sizeBytes: UInt64?
    package var sha256: [UInt8]?
    package var md5: [UInt8]?
    /// Big-endian, as in `x-amz-checksum-crc32`.
    package var crc32: [UInt8]?
    package var crc32c: [UInt8]?

    package init(
        sizeBytes: UInt64? = nil, sha256: [UInt8]? = nil, md5: [UInt8]? = nil,
        crc32: [UInt8]? = nil, crc32c: [UInt8]? = nil
    ) {
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.md5 = md5
        self.crc32 = crc32
        self.crc32c = crc32c
    }
}

/// Computes all digests of a body in one pass.
struct BodyDigests: Sendable {
    private var whole = DualDigest()
    private var crc32: UInt32 = 0
    private var crc32c: UInt32 = 0
    private let wantsCRC32: Bool
    private let wantsCRC32C: Bool
    private(set) var sizeBytes: UInt64 = 0

    /// - Parameter wantsCRC32: Whether to compute a CRC-32 even if none was stated. ZIP archives of
    ///   a drive's files need it.
    init(for stated: DeclaredBody, wantsCRC32: Bool = false) {
        self.wantsCRC32 = wantsCRC32 || stated.crc32 != nil
        self.wantsCRC32C = stated.crc32c != nil
    }

    mutating func update(_ bytes: [UInt8]) { bytes.withUnsafeBytes { self.update($0) } }

    mutating func update(_ bytes: UnsafeRawBufferPointer) {
        self.whole.update(bytes)
        if self.wantsCRC32 { self.crc32 = CRC32.of(bytes, after: self.crc32) }
        if self.wantsCRC32C { self.crc32c = CRC32C.of(bytes, after: self.crc32c) }
        self.sizeBytes += UInt64(bytes.count)
    }

    struct Finished: Sendable {
        let sha256: [UInt8]
        /// The MD5 in hexadecimal, which S3 clients expect as the ETag of a single-part upload.
        let etag: ObjectETag
        let checksums: [ObjectChecksum]
        let sizeBytes: UInt64
    }

    /// Returns the digests, or throws if the body does not match `stated`.
    func finish(_ stated: DeclaredBody) throws(AccessError) -> Finished {
        if let size = stated.sizeBytes, size != self.sizeBytes { throw .bodyIncomplete }
        let (md5, sha256) = self.whole.finish()
        if let wanted = stated.sha256, wanted != sha256 { throw .bodyMismatch(.sha256) }
        if let wanted = stated.md5, wanted != md5 { throw .bodyMismatch(.md5) }
        var checksums: [ObjectChecksum] = []
        if self.wantsCRC32 {
            let crc32 = Self.bigEndian(self.crc32)
            guard stated.crc32 ?? crc32 == crc32 else { throw .bodyMismatch(.crc32) }
            checksums.append(ObjectChecksum(algorithm: .crc32, value: crc32))
        }
        if let wanted = stated.crc32c {
            guard wanted == Self.bigEndian(self.crc32c) else { throw .bodyMismatch(.crc32c) }
            checksums.append(ObjectChecksum(algorithm: .crc32c, value: wanted))
        }
        guard let tag = ObjectETag(Hex.encode(md5)) else {
            throw .broken("a hexadecimal digest is not a valid ETag")
        }
        return Finished(
            sha256: sha256, etag: tag, checksums: checksums, sizeBytes: self.sizeBytes)
    }

    private static func bigEndian(_ value: UInt32) -> [UInt8] {
        withUnsafeBytes(of: value.bigEndian) { Array($0) }
    }
}
