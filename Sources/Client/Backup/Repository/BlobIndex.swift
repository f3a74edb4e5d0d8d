import Compression
import IORuntime
import Primitives
import Wire

/// The location of every blob in a repository, from the headers of its packs. It takes 50 to 100
/// bytes of memory per blob.
///
/// There are no index files that could disagree with the packs: once a damaged pack is deleted, its
/// blobs are absent, and the next backup stores them again.
package struct BlobIndex: Sendable {
    struct Location: Equatable, Sendable {
        /// The position in `packs`.
        let pack: UInt32
        let offset: UInt32
        let sealedBytes: UInt32
    }

    private static let concurrentReads = 16

    let repository: Repository
    /// The paths of the packs whose headers are intact.
    private(set) var packs: [String] = []
    /// The total size of the blobs in each of `packs`.
    private(set) var packBytes: [Int] = []
    private(set) var damagedPacks: [String] = []
    private(set) var locations: [BlobID: Location] = [:]

    /// Reads the headers. Of several copies of a blob, it chooses an intact one.
    init(of repository: Repository) async throws(BackupError) {
        self.repository = repository
        let paths = try await repository.list(RepositoryFormat.packs)
            .map { "\(RepositoryFormat.packs)/\($0)" }.filter { Self.headerBytes(of: $0) != nil }
        for batch in paths.batches(of: Self.concurrentReads) {
            let headers = await batch.concurrentResults { path throws(BackupError) in
                try await Self.header(of: path, in: repository)
            }
            for (path, header) in zip(batch, headers) {
                switch header {
                case .success(let entries): try await self.add(entries, in: path)
                case .failure(.damaged): self.damagedPacks.append(path)
                case .failure(.notFound): continue  // A prune has just deleted it.
                case .failure(let error): throw error
                }
            }
        }
    }

    /// Returns the size of a pack's header, or `nil` if the file is not a pack.
    package static func headerBytes(of path: String) -> Int? {
        guard let dash = path.lastByteIndex(of: "-"),
            let size = Int(path[dash...].dropFirst()),
            (1...RepositoryFormat.maxBlobBytes).contains(size)
        else { return nil }
        return size
    }

    static func header(
        of path: String, in repository: Repository
    ) async throws(BackupError) -> [PackEntry] {
        let header: PackHeader = try await repository.readSealed(
            path, sizeBytes: Self.headerBytes(of: path) ?? 0)
        return header.entries
    }

    private mutating func add(_ entries: [PackEntry], in path: String) async throws(BackupError) {
        let start = UInt32(Self.headerBytes(of: path) ?? 0)
        var offset = start
        self.packs.append(path)
        for entry in entries {
            if try await !self.hasIntact(entry.id) {
                self.locations[entry.id] = Location(
                    pack: UInt32(self.packs.count - 1), offset: offset,
                    sealedBytes: entry.sealedBytes)
            }
            offset += entry.sealedBytes
        }
        self.packBytes.append(Int(offset - start))
    }

    func contains(_ id: BlobID) -> Bool { self.locations[id] != nil }

    /// Returns whether a blob is present and authentic, which takes reading it.
    func hasIntact(_ id: BlobID) async throws(BackupError) -> Bool {
        guard self.contains(id) else { return false }
        do throws(BackupError) { _ = try await self.content(of: id) } catch {
            guard error.isDamage else { throw error }
            return false
        }
        return true
    }

    /// Forgets the blobs that are cut off the end of their packs.
    mutating func dropTruncatedBlobs() async throws(BackupError) {
        var truncated: Set<UInt32> = []
        for batch in Array(self.packs.indices).batches(of: Self.concurrentReads) {
            let lastBytes = await batch.concurrentResults { [self] pack throws(BackupError) in
                let end = (Self.headerBytes(of: self.packs[pack]) ?? 0) + self.packBytes[pack]
                return try await self.repository.read(self.packs[pack], end - 1..<end)
            }
            for (pack, last) in zip(batch, lastBytes) where try last.get().isEmpty {
                truncated.insert(UInt32(pack))
            }
        }
        guard !truncated.isEmpty else { return }
        let suspects = self.locations.filter { truncated.contains($0.value.pack) }
        for (id, _) in suspects.sorted(by: {
            ($0.value.pack, $0.value.offset) < ($1.value.pack, $1.value.offset)
        }) {
            if try await !self.hasIntact(id) { self.locations[id] = nil }
        }
    }

    /// Reads, authenticates and decodes a blob.
    func read<Message: WireMessage>(
        _ id: BlobID, as type: Message.Type = Message.self
    ) async throws(BackupError) -> Message {
        let content = try await self.content(of: id)
        do { return try Message(decoding: content) } catch { throw .damaged("\(id): \(error)") }
    }

    func content(of id: BlobID) async throws(BackupError) -> [UInt8] {
        guard let location = self.locations[id] else { throw .damaged("\(id) is missing") }
        let (path, start) = (self.packs[Int(location.pack)], Int(location.offset))
        let sealed = try await self.repository.read(path, start..<start + Int(location.sealedBytes))
        let key = self.repository.key
        let content = await self.repository.environment.blocking(.compute) {
            RepositoryFormat.open(sealed, as: id.encoded, key: key).flatMap {
                id.isChunk ? $0 : Self.decompress($0)
            }
        }
        guard let content else { throw .damaged("\(id) in \(path) is corrupt") }
        return content
    }

    /// Returns metadata as it is stored: its size, then a zstd frame.
    package static func compress(_ content: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(UInt32(content.count))
        writer.writeRaw(Zstd.compress(content[...], level: 3))
        return writer.bytes
    }

    package static func decompress(_ stored: [UInt8]) -> [UInt8]? {
        var reader = ByteReader(stored)
        guard let size = try? reader.read(UInt32.self), size <= RepositoryFormat.maxBlobBytes
        else { return nil }
        var isWhole = false
        let content = [UInt8](unsafeUninitializedCapacity: Int(size)) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: Int(size))
            isWhole = reader.readRest().withUnsafeBytes { Zstd.decompress($0, into: output) }
            count = isWhole ? Int(size) : 0
        }
        return isWhole ? content : nil
    }
}
