import APIDocuments
import Catalog
import Cryptography
import DriveAccess
import Formats
import Gateway
import ObjectAccess
import Primitives

/// The validated body of `POST /v1/uploads`.
struct UploadRequest {
    /// A path, a folder and name, or a file that gets a new version.
    let target: FileReference
    var plan: FileUpload.Plan
    let base: FileUpload.Base?
    let partHashes: [[UInt8]]?
    let blockHashes: [[UInt8]]?
    let restoreGeneration: String?
    let createsParents: Bool
    let includesURLs: Bool

    /// - Throws: 400 if a member is invalid.
    init(_ body: Requests.NewUpload, _ request: FilesRequest) throws {
        self.target = try FileReference(target: body, orID: body.fileID, field: "file_id")
        self.partHashes = try Self.partHashes(in: body)
        var plan = try Self.plan(body, partCount: self.partHashes?.count)
        plan.precondition = try Self.precondition(body, request)
        self.blockHashes = try Self.blockHashes(in: body, sizeBytes: plan.sizeBytes)
        plan.details.contentHash =
            try Self.contentHash(in: body)
            ?? self.blockHashes.map { SHA256.hash($0.flatMap { $0 }) }
        plan.resumeKey =
            plan.details.contentHash ?? self.partHashes.map { SHA256.hash($0.flatMap { $0 }) }
        plan.namesParts = self.partHashes != nil
        self.plan = plan
        self.base = try Self.base(in: body, drive: self.target.drive)
        self.restoreGeneration = body.restoreGeneration
        self.createsParents = body.parents == true
        self.includesURLs = body.signedURLs ?? true
    }

    private static func partHashes(in body: Requests.NewUpload) throws -> [[UInt8]]? {
        try body.chunks?.map { value in
            guard let hash = Hex.decode(value), hash.count == 32 else {
                throw Refusal.invalid(
                    "chunks", "chunks must be the SHA-256 of each chunk, in hexadecimal")
            }
            return hash
        }
    }

    private static func plan(_ body: Requests.NewUpload, partCount: Int?) throws -> FileUpload.Plan
    {
        let size = try UploadOperations.size(body.size, field: "size")
        let partBytes = body.chunkSize ?? FileUploads.partBytes(for: size)
        guard (FileUploads.minPartBytes...FileUploads.maxBytes).contains(partBytes) else {
            throw Refusal.invalid(
                "chunk_size", "chunk_size must be from 256 KiB to \(FileUploads.maxBytes) bytes")
        }
        // Verifying a content hash means reading every block that spans parts.
        let hasContentHash = body.contentHash != nil || body.blocks != nil
        guard
            !hasContentHash || partBytes.isMultiple(of: CatalogLimits.blockBytes)
                || size <= UInt64(SpanningBlocks.maxCount) * CatalogLimits.blockBytes
        else {
            throw Refusal.invalid(
                "chunk_size",
                "Over 4 GiB, content_hash and blocks need a chunk_size that is a multiple of "
                    + "4 MiB. Declare chunks or a fingerprint instead")
        }
        var plan = FileUpload.Plan(sizeBytes: size, partBytes: partBytes)
        guard plan.partCount <= Int(CatalogLimits.partsPerUpload) else {
            throw Refusal.invalid("chunk_size", "chunk_size must result in at most 10,000 chunks")
        }
        guard partCount ?? plan.partCount == plan.partCount else {
            throw Refusal.invalid("chunks", "A file of this size has \(plan.partCount) chunks")
        }
        plan.attributes.contentType = try RequestValue.mediaType(body.mimeType, "mime_type")
        plan.details.isExecutable = body.executable
        plan.details.isOwnerOnly = body.ownerOnly
        plan.details.modifiedNanoseconds = try RequestValue.time(body.modifiedAt, "modified_at")
        plan.keepsBoth = body.keepBoth == true
        return plan
    }

    private static func precondition(
        _ body: Requests.NewUpload, _ request: FilesRequest
    ) throws -> ItemPrecondition {
        var conditions = [try request.precondition()].filter { $0 != .none }
        if body.ifAbsent == true { conditions.append(.absent) }
        if let version = body.ifVersion {
            conditions.append(.version(try VersionOperations.id(version)))
        }
        guard conditions.count <= 1 else {
            throw Refusal.invalid("if_version", "An upload can have only one precondition")
        }
        return conditions.first ?? .none
    }

    private static func contentHash(in body: Requests.NewUpload) throws -> [UInt8]? {
        guard let text = body.contentHash else { return nil }
        guard let hash = Hex.decode(text), hash.count == 32 else {
            throw Refusal.invalid("content_hash", "content_hash must be a SHA-256 in hexadecimal")
        }
        return hash
    }

    private static func blockHashes(in body: Requests.NewUpload, sizeBytes: UInt64) throws
        -> [[UInt8]]?
    {
        guard let text = body.blocks else { return nil }
        let count = Int((sizeBytes + CatalogLimits.blockBytes - 1) / CatalogLimits.blockBytes)
        guard count <= FileBlocks.maxBlocks, let bytes = Base64.decode(text),
            bytes.count == 32 * count
        else {
            throw Refusal.invalid(
                "blocks",
                "blocks must be all block hashes in Base64, at most \(FileBlocks.maxBlocks)"
            )
        }
        return bytes.batches(of: 32)
    }

    private static func base(in body: Requests.NewUpload, drive: BucketName) throws -> FileUpload
        .Base?
    {
        guard let base = body.base else { return nil }
        let file = try FileReference(id: base.fileID, field: "base")
        guard file.drive == drive else {
            throw Refusal.invalid("base", "The base must be in the same drive as the upload")
        }
        let version = try VersionOperations.id(base.versionID)
        return FileUpload.Base(file.path.start, version: version)
    }
}
