internal import COpenSSLShim

/// Computes MD5 and SHA-256 of the same input incrementally, as every S3 upload requires. On a CPU
/// with SHA extensions, both take little longer than MD5 alone. It has value semantics.
public struct DualDigest: Sendable {
    private enum Form: Sendable {
        case stitched(holdfast_dual_digest)
        case separate(MD5Digest, SHA256Digest)
    }

    private var form: Form

    /// Creates a digest. With `isStitched` false, it always uses OpenSSL's separate digests.
    public init(isStitched: Bool = true) {
        var digest = holdfast_dual_digest()
        let isSupported = holdfast_dual_digest_init(&digest) == 1
        self.form = isStitched && isSupported ? .stitched(digest) : .separate(.init(), .init())
    }

    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        switch self.form {
        case .stitched(var digest):
            holdfast_dual_digest_update(&digest, bytes.baseAddress, bytes.count)
            self.form = .stitched(digest)
        case .separate(var md5, var sha256):
            // Drop the stored references first, to avoid copy-on-write.
            self.form = .stitched(holdfast_dual_digest())
            md5.update(bytes)
            sha256.update(bytes)
            self.form = .separate(md5, sha256)
        }
    }

    /// Returns the digests of the input so far. Further updates are allowed.
    public func finish() -> (md5: [UInt8], sha256: [UInt8]) {
        switch self.form {
        case .separate(let md5, let sha256): return (md5.finish(), sha256.finish())
        case .stitched(var digest):
            var md5 = [UInt8](repeating: 0, count: MD5.sizeBytes)
            var sha256 = [UInt8](repeating: 0, count: SHA256.sizeBytes)
            holdfast_dual_digest_final(&digest, &md5, &sha256)
            return (md5, sha256)
        }
    }
}
