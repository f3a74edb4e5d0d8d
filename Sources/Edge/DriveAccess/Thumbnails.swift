import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Makes small pictures of files, in processes of their own.
struct Thumbnails: Sendable {
    /// A larger file has none.
    private static let sourceBytes: UInt64 = 64 << 20
    private static let thumbnailBytes = 12_000
    /// The memory that a process may take, and what all of them may take together.
    private static let processBytes = 512 << 20
    private static let timeout: Duration = .seconds(20)

    let room = ByteBudget(limitBytes: 2 * processBytes)

    /// The first bytes of a picture, wherever they may be (`decoder_of` in `CThumbnail` knows more).
    private static let beginnings: [(offset: Int, bytes: [UInt8])] = [
        (0, [0xff, 0xd8, 0xff]), (0, Array("\u{89}PNG".unicodeScalars.map { UInt8($0.value) })),
        (0, Array("GIF8".utf8)), (8, Array("WEBP".utf8)), (4, Array("ftyp".utf8)),
    ]

    /// The result; nil: the file doesn't begin like a picture, or is too large.
    func make(
        from reader: ObjectReader, in environment: any Environment, on loop: any EventLoop,
        by deadline: Instant
    ) async throws(AccessError) -> IsolatedResult? {
        guard reader.head.size <= Self.sourceBytes, let first = try await reader.next(),
            Self.beginnings.contains(where: { first.dropFirst($0.offset).starts(with: $0.bytes) })
        else { return nil }
        guard let ticket = await self.room.take(Self.processBytes, on: loop, by: deadline) else {
            return .unavailable
        }
        defer { self.room.release(ticket) }
        var bytes = Array(first)
        bytes.reserveCapacity(Int(reader.head.size))
        while let next = try await reader.next() { bytes += next }
        return await environment.isolate(
            IsolatedWork("picture", on: bytes, outputLimitBytes: Self.thumbnailBytes),
            by: loop.now + Self.timeout)
    }
}

extension Item {
    private static let thumbnailTypes: Set<String> = [
        "image/jpeg", "image/png", "image/gif", "image/webp", "image/heic", "image/heif",
        "image/avif",
    ]

    /// Whether a client should ask for a small picture of the file.
    package var mayHaveThumbnail: Bool {
        self.mediaType.map(Self.thumbnailTypes.contains) ?? false
    }
}

extension DriveAccess {
    /// The small picture of a file, as WebP; nil if it has none. It is made when somebody asks for the first time, and
    /// then stored beside the file's bytes.
    ///
    /// - Parameter version: nil: the latest.
    package func thumbnail(
        of path: ItemPath, version: VersionID? = nil, in drive: BucketName,
        for subject: some SubjectConvertible, on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> FoundObject? {
        let query = ThumbnailQuery(of: path, version: version, in: drive, for: subject)
        switch try await self.ask(query, deadline: deadline) {
        case .made(let thumbnail): return thumbnail
        case .impossible: return nil
        case .missing(let file):
            guard try await self.makeThumbnail(of: file, in: drive, on: loop, deadline: deadline)
            else { return nil }
        }
        guard case .made(let thumbnail) = try await self.ask(query, deadline: deadline) else {
            return nil
        }
        return thumbnail
    }

    /// False if there can't be one.
    private func makeThumbnail(
        of file: FoundObject, in drive: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> Bool {
        let result: IsolatedResult?
        var thumbnail: NewThumbnail?
        do throws(AccessError) {
            let reader = try await self.bytes.read(file, in: drive, on: loop, deadline: deadline)
            result = try await self.thumbnails.make(
                from: reader, in: self.environment, on: loop, by: deadline)
            if case .done(let bytes) = result {
                let bucket = try await self.bytes.buckets.open(drive, deadline: deadline)
                guard let tag = ObjectETag(Hex.encode(SHA256.hash(bytes).prefix(16))) else {
                    throw .broken("the tag of a picture is a tag")
                }
                thumbnail = NewThumbnail(
                    size: UInt64(bytes.count), etag: tag, contentType: "image/webp",
                    try self.bytes.bodies.sealInline(bytes, for: bucket))
            }
        } catch { throw .access(error) }
        switch result {
        case nil: return false
        case .unavailable: throw .access(.unavailable("no picture could be made now"))
        case .impossible, .done: break
        }
        let store = StoreThumbnail(thumbnail, of: file.head.manifest, in: drive)
        _ = try await self.submit(store, deadline: deadline)
        return thumbnail != nil
    }
}
