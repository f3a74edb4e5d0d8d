import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Generates thumbnails in sandboxed child processes.
struct Thumbnails: Sendable {
    /// Larger files have no thumbnail.
    private static let sourceBytes: UInt64 = 64 << 20
    private static let thumbnailBytes = 12_000
    /// The memory limit of one process. `memory` allows two at a time.
    private static let processBytes = 512 << 20
    private static let timeout: Duration = .seconds(20)

    let memory = ByteBudget(limitBytes: 2 * processBytes)

    /// The magic numbers of the supported formats (`decoder_of` in `CThumbnail` checks more).
    private static let signatures: [(offset: Int, bytes: [UInt8])] = [
        (0, [0xff, 0xd8, 0xff]), (0, Array("\u{89}PNG".unicodeScalars.map { UInt8($0.value) })),
        (0, Array("GIF8".utf8)), (8, Array("WEBP".utf8)), (4, Array("ftyp".utf8)),
    ]

    /// Returns the result of the child process, or `nil` if the file is too large or isn't an
    /// image.
    func make(
        from reader: ObjectReader, in environment: any Environment, on loop: any EventLoop,
        by deadline: Instant
    ) async throws(AccessError) -> IsolatedResult? {
        guard reader.head.size <= Self.sourceBytes, let first = try await reader.next(),
            Self.signatures.contains(where: { first.dropFirst($0.offset).starts(with: $0.bytes) })
        else { return nil }
        guard let ticket = await self.memory.take(Self.processBytes, on: loop, by: deadline) else {
            return .unavailable
        }
        defer { self.memory.release(ticket) }
        var bytes = Array(first)
        bytes.reserveCapacity(Int(reader.head.size))
        while let next = try await reader.next() { bytes += next }
        return await environment.isolate(
            IsolatedWork("thumbnail", on: bytes, outputLimitBytes: Self.thumbnailBytes),
            by: loop.now + Self.timeout)
    }
}

extension Item {
    private static let thumbnailTypes: Set<String> = [
        "image/jpeg", "image/png", "image/gif", "image/webp", "image/heic", "image/heif",
        "image/avif",
    ]

    /// Whether it is worth requesting a thumbnail, judging by the media type.
    package var mayHaveThumbnail: Bool {
        self.mediaType.map(Self.thumbnailTypes.contains) ?? false
    }
}

extension DriveAccess {
    /// Returns a file's WebP thumbnail, or `nil` if it can't have one. It is generated on first
    /// request, and then stored with the file's content.
    ///
    /// - Parameter version: The version, or `nil` for the current one.
    package func thumbnail(
        of path: ItemPath, version: VersionID? = nil, in drive: BucketName,
        for subject: some SubjectConvertible, on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> FoundObject? {
        let query = ThumbnailQuery(of: path, version: version, in: drive, for: subject)
        switch try await self.query(query, deadline: deadline) {
        case .stored(let thumbnail): return thumbnail
        case .unsupported: return nil
        case .missing(let file):
            guard try await self.makeThumbnail(of: file, in: drive, on: loop, deadline: deadline)
            else { return nil }
        }
        guard case .stored(let thumbnail) = try await self.query(query, deadline: deadline) else {
            return nil
        }
        return thumbnail
    }

    /// Generates and stores a thumbnail. Returns `false` if the file can't have one.
    private func makeThumbnail(
        of file: FoundObject, in drive: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> Bool {
        let result: IsolatedResult?
        var thumbnail: NewThumbnail?
        do throws(AccessError) {
            let reader = try await self.objects.read(file, in: drive, on: loop, deadline: deadline)
            result = try await self.thumbnails.make(
                from: reader, in: self.environment, on: loop, by: deadline)
            if case .done(let bytes) = result {
                let bucket = try await self.objects.buckets.open(drive, deadline: deadline)
                guard let tag = ObjectETag(Hex.encode(SHA256.hash(bytes).prefix(16))) else {
                    throw .broken("a thumbnail's hash is not a valid ETag")
                }
                thumbnail = NewThumbnail(
                    size: UInt64(bytes.count), etag: tag, contentType: "image/webp",
                    try self.objects.bodies.sealInline(bytes, for: bucket))
            }
        } catch { throw .access(error) }
        switch result {
        case nil: return false
        case .unavailable: throw .access(.unavailable("can't generate a thumbnail right now"))
        case .invalidInput, .done: break
        }
        let store = StoreThumbnail(thumbnail, of: file.head.manifest, in: drive)
        _ = try await self.submit(store, deadline: deadline)
        return thumbnail != nil
    }
}
