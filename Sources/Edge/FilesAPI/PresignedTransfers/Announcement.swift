import APIDocuments
import Catalog
import Cryptography
import DriveAccess
import Gateway
import Primitives

/// How the body of `POST /files/presigned-url` divides a file into parts.
///
/// | the request has | the upload has |
/// |---|---|
/// | no parts | one part, or several of the server's size above `maxSingleBytes` |
/// | parts of one size, and a smaller last one | those |
/// | parts of other sizes, or without sizes | as many, each with the size that it arrives with |
struct Announcement {
    /// The largest file that gets a single URL, which is also the limit of a PUT to Amazon S3.
    private static let maxSingleBytes: UInt64 = 5 << 30
    /// The smallest part of a larger file. It keeps the list of URLs short.
    private static let minSplitBytes: UInt64 = 64 << 20

    var plan: FileUpload.Plan
    /// The SHA-256 of each part, if the client has named them.
    let hashes: [[UInt8]]?

    /// - Throws: 400 if the parts can't make up a file of the given size.
    init(_ body: Requests.UploadInParts) throws {
        let size = try UploadOperations.size(body.size, field: "size")
        // Cutting an empty file yields an empty list, which otherwise stands for no list.
        guard let parts = body.chunks, !parts.isEmpty || size == 0 else {
            let split = max(Self.minSplitBytes, FileUploads.partBytes(for: size))
            self.plan = .init(
                sizeBytes: size, partBytes: size > Self.maxSingleBytes ? split : max(size, 1))
            self.hashes = nil
            return
        }
        let hashes = try parts.map { try Self.hash(ofPart: $0.id) }
        self.hashes = hashes
        self.plan = try Self.plan(for: parts.map(\.size), totalBytes: size)
        self.plan.namesParts = true
        let list = hashes.isEmpty ? SHA256.hash([UInt8]()) : hashes.flatMap { $0 }
        self.plan.resumeKey = SHA256.hash(list)
        // If the parts are blocks, this is the hash by which the drive finds content that it has.
        if self.plan.partBytes == CatalogLimits.blockBytes, self.plan.mode != .uneven {
            self.plan.details.contentHash = self.plan.resumeKey
        }
    }

    private static func plan(for sizes: [UInt64?], totalBytes: UInt64) throws -> FileUpload.Plan {
        let known = sizes.compactMap { $0 }
        guard !known.contains(0) || sizes.count == 1 else {
            throw Refusal.invalid("chunks", "A chunk can't be empty, unless it is the only one")
        }
        // Each size is limited before the sum, which could overflow.
        let knownBytes = known.reduce(0) { $0 + min($1, totalBytes + 1) }
        let unknownCount = UInt64(sizes.count - known.count)
        let fits =
            unknownCount == 0
            ? knownBytes == totalBytes : sizes.count == 1 || knownBytes + unknownCount <= totalBytes
        guard fits else {
            throw Refusal.invalid("size", "size must be the sum of the sizes of all chunks")
        }
        let wholeBytes = max(totalBytes, 1)
        guard sizes.count > 1 else {
            return FileUpload.Plan(sizeBytes: totalBytes, partBytes: wholeBytes)
        }
        if unknownCount == 0, let first = known.first, let last = known.last, last <= first,
            known.dropLast().allSatisfy({ $0 == first })
        {
            return FileUpload.Plan(sizeBytes: totalBytes, partBytes: first)
        }
        return FileUpload.Plan(
            sizeBytes: totalBytes, partBytes: wholeBytes, unevenPartCount: UInt16(sizes.count))
    }

    /// Parses a part's `id`.
    static func hash(ofPart id: String) throws -> [UInt8] {
        guard let hash = Hex.decode(id), hash.count == 32 else {
            throw Refusal.invalid("chunks", "Each chunk needs its SHA-256 in hexadecimal as id")
        }
        return hash
    }
}
