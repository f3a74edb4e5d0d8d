import Cryptography
import HTTPSyntax
import IORuntime
import Primitives

/// Incrementally verifies an object's content against its checksum.
package enum ContentCheck: Sendable {
    case sha256(SHA256Digest, expected: String)
    /// The S3 `COMPOSITE` SHA-256 of an object that was uploaded in equal-sized parts.
    case sha256OfParts(PartsDigest<SHA256>, expected: String)
    case md5(MD5Digest, expected: String)
    /// The ETag of an object that was copied in equal-sized parts.
    case md5OfParts(PartsDigest<MD5>, expected: String)
    /// The edge sent no usable checksum.
    case none

    /// Chooses the strongest checksum in the response headers.
    package init(declaredBy headers: Headers) {
        let etag = (headers.text("etag") ?? "").filter { $0 != "\"" }.lowercased()
        let partBytes = headers.text(PartPlan.partSizeHeader).flatMap { UInt64($0) }
        if let expected = headers.text("x-holdfast-sha256")?.lowercased() {
            self = .sha256(SHA256Digest(), expected: expected)
        } else if let expected = Self.md5(inETag: etag) {
            self = .md5(MD5Digest(), expected: expected)
        } else if let partBytes, partBytes > 0 {
            if let expected = headers.text("x-amz-checksum-sha256") {
                self = .sha256OfParts(PartsDigest(partBytes: partBytes), expected: expected)
            } else if Self.md5(inETag: String(etag.prefix { $0 != "-" })) != nil {
                self = .md5OfParts(PartsDigest(partBytes: partBytes), expected: etag)
            } else {
                self = .none
            }
        } else {
            self = .none
        }
    }

    /// Creates a check for a drive file's content hash, the SHA-256 of the SHA-256s of all 4 MiB
    /// blocks. Returns `nil` if the hash is malformed.
    package init?(_ contentHash: String, sizeBytes: UInt64) {
        guard let hash = Hex.decode(contentHash), hash.count == 32 else { return nil }
        let count = PartPlan(sizeBytes: sizeBytes, partBytes: BlockHashes.blockBytes).partCount
        self.init(contentHash: hash, blockCount: count)
    }

    init(contentHash: [UInt8], blockCount: Int) {
        self = .sha256OfParts(
            PartsDigest(partBytes: BlockHashes.blockBytes),
            expected: "\(Base64.encode(contentHash))-\(blockCount)")
    }

    /// Returns the MD5 in a single-part ETag, or `nil` for any other ETag.
    static func md5(inETag etag: String) -> String? {
        let digits = etag.utf8.filter { $0 != UInt8(ascii: "\"") }
        let text = String(repairing: digits).lowercased()
        return text.utf8.count == 32 && Hex.decode(text) != nil ? text : nil
    }

    package var isNone: Bool {
        if case .none = self { true } else { false }
    }

    /// The expected and actual checksums if they differ, or `nil` if they match or there is none.
    package var mismatch: (expected: String, received: String)? {
        switch self {
        case .sha256(let digest, let expected):
            Self.compare(Hex.encode(digest.finish()), expected)
        case .sha256OfParts(let digest, let expected):
            Self.compare(digest.finish(Base64.encode), expected)
        case .md5(let digest, let expected): Self.compare(Hex.encode(digest.finish()), expected)
        case .md5OfParts(let digest, let expected):
            Self.compare(digest.finish { Hex.encode($0) }, expected)
        case .none: nil
        }
    }

    private static func compare(
        _ received: String, _ expected: String
    ) -> (expected: String, received: String)? {
        received == expected ? nil : (expected, received)
    }

    package func updated(with bytes: [UInt8]) -> Self {
        switch self {
        case .sha256(var digest, let expected):
            digest.update(bytes)
            return .sha256(digest, expected: expected)
        case .sha256OfParts(var digest, let expected):
            digest.update(bytes)
            return .sha256OfParts(digest, expected: expected)
        case .md5(var digest, let expected):
            digest.update(bytes)
            return .md5(digest, expected: expected)
        case .md5OfParts(var digest, let expected):
            digest.update(bytes)
            return .md5OfParts(digest, expected: expected)
        case .none: return .none
        }
    }
}

extension ContentCheck {
    /// Throws `.corrupted` unless the bytes so far match the checksum, or there is none.
    func confirm(_ object: RemotePath) throws(FileClientError) {
        guard let (expected, received) = self.mismatch else { return }
        throw .corrupted(subject: object.description, expected: expected, received: received)
    }

    /// Adds the beginning of an open file.
    func updated(
        with file: any File, sizeBytes: UInt64, _ environment: any Environment
    ) async throws(FileClientError) -> Self {
        guard !self.isNone else { return self }
        var check = self
        for offset in stride(from: 0, to: sizeBytes, by: TransferBounds.pieceBytes) {
            let count = Int(min(UInt64(TransferBounds.pieceBytes), sizeBytes - offset))
            check = try await environment.onDisk { [check] () throws(FileError) in
                check.updated(with: try file.read(count, at: offset))
            }
        }
        return check
    }
}

extension ObjectMetadata {
    /// Returns whether a local file matches the object's size and checksum.
    func isContent(
        ofFile path: String, _ environment: any Environment
    ) async throws(FileClientError) -> Bool {
        try await self.check.isContent(ofFile: path, sizeBytes: self.sizeBytes, environment)
    }
}

extension ContentCheck {
    /// Returns whether a local file matches the size and checksum, or `false` without a checksum.
    func isContent(
        ofFile path: String, sizeBytes: UInt64, _ environment: any Environment
    ) async throws(FileClientError) -> Bool {
        guard !self.isNone else { return false }
        let file = try await environment.onDisk { () throws(FileError) -> (any File)? in
            guard let status = try environment.files.status(path), !status.isDirectory,
                status.sizeBytes == sizeBytes
            else { return nil }
            return try environment.files.open(path, .read)
        }
        guard let file else { return false }
        defer { file.close() }
        return try await self.updated(with: file, sizeBytes: sizeBytes, environment).mismatch == nil
    }
}

/// A composite checksum: the digest of the parts' digests (Amazon S3, "Checking object integrity").
package struct PartsDigest<Algorithm: DigestAlgorithm>: Sendable {
    private let partBytes: UInt64
    private var part = Digest<Algorithm>()
    private var partFilledBytes: UInt64 = 0
    private var whole = Digest<Algorithm>()
    private var partCount = 0

    package init(partBytes: UInt64) {
        invariant(partBytes > 0, "the part size is positive")
        self.partBytes = partBytes
    }

    package mutating func update(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let taken = rest.prefix(Int(clamping: self.partBytes - self.partFilledBytes))
            self.part.update(taken)
            self.partFilledBytes += UInt64(taken.count)
            rest = rest.dropFirst(taken.count)
            if self.partFilledBytes == self.partBytes { self.endPart() }
        }
    }

    /// Returns the encoded digest, a hyphen and the number of parts.
    package func finish(_ encode: ([UInt8]) -> String) -> String {
        var ended = self
        if ended.partFilledBytes > 0 { ended.endPart() }
        return "\(encode(ended.whole.finish()))-\(ended.partCount)"
    }

    private mutating func endPart() {
        self.whole.update(self.part.finish())
        self.part = Digest()
        self.partFilledBytes = 0
        self.partCount += 1
    }

    /// Returns the composite checksum of known part digests, given in order.
    package static func joined(_ digests: [[UInt8]], _ encode: ([UInt8]) -> String) -> String {
        "\(encode(Algorithm.hash(Array(digests.joined()))))-\(digests.count)"
    }
}
