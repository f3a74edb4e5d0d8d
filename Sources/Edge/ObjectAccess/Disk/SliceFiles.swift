import CachePolicy
import IORuntime
import Primitives

/// The files of a disk cache. Every method blocks.
///
/// A slice is the file `SHARD/CHUNK.SLICE.SIZE[.LABEL]`, so listing the directories restores the
/// index. It contains the format version (1), the number of frames and the size of each (4 bytes
/// each, little-endian), and the encrypted frames. Nothing is synced and there is no checksum: a
/// file that is torn, stale or misplaced fails authentication when it is read.
///
/// `SHARD` is one of 256 subdirectories, chosen by the chunk's name. `LABEL` is a hash by which a
/// cache node finds the chunk again after a restart (see `SliceReader.label`).
package struct SliceFiles: Sendable {
    private static let formatVersion: UInt8 = 1
    private static let maxHeaderBytes = 5 + 4 * SliceCache.framesPerSlice
    /// The free space that the cache leaves to others, unless that exceeds 5 % of the file system.
    private static let reserveBytes: UInt64 = 4 << 30

    private let files: any FileSystem
    /// A subdirectory of the configured one, which may contain other things.
    private let root: String

    package init(in directory: String, _ files: any FileSystem) {
        self.files = files
        self.root = directory + "/holdfast-blocks"
    }

    // MARK: Slices

    /// Returns the requested frames of a slice, or `nil` if its file is missing or damaged.
    package func read(
        _ request: FrameRequest, from entry: DiskIndex.Entry
    ) throws(FileError) -> VerifiedFrames? {
        let file: any File
        do { file = try self.files.open(self.path(of: entry), .read) } catch {
            guard case .notFound = error else { throw error }
            return nil
        }
        defer { file.close() }
        var header = ByteReader(try file.read(Self.maxHeaderBytes, at: 0))
        let lengths: [Int]
        do {
            try header.readVersion(Self.formatVersion)
            lengths = try SealedFrames.readLengths(from: &header)
        } catch { return nil }
        guard lengths.count == request.sliceFrames.count else { return nil }
        let skipped = request.frames.lowerBound - request.sliceFrames.lowerBound
        let wanted = Array(lengths.dropFirst(skipped).prefix(request.frames.count))
        let offset = lengths.prefix(skipped).reduce(header.offset, +)
        let body = try file.read(wanted.reduce(0, +), at: UInt64(offset))
        do {
            return try request.verify(SealedFrames(lengths: wanted, body: [body]))
        } catch { return nil }
    }

    static func sizeBytes(of sealed: SealedFrames) -> Int {
        self.header(of: sealed).count + sealed.sizeBytes
    }

    private static func header(of sealed: SealedFrames) -> [UInt8] {
        var header = ByteWriter(capacity: Self.maxHeaderBytes)
        header.write(Self.formatVersion)
        SealedFrames.write(sealed.lengths, to: &header)
        return header.bytes
    }

    func write(_ sealed: SealedFrames, as entry: DiskIndex.Entry) throws(FileError) {
        let file: any File
        let path = self.path(of: entry)
        do { file = try self.files.open(path, .openOrCreate) } catch {
            guard case .notFound = error else { throw error }
            try self.files.makeDirectory(self.root + "/" + Self.shard(of: entry))
            file = try self.files.open(path, .openOrCreate)
        }
        defer { file.close() }
        var offset: UInt64 = 0
        for piece in [Self.header(of: sealed)] + sealed.body {
            try file.write(piece, at: offset)
            offset += UInt64(piece.count)
        }
    }

    /// Deletes the files of slices. They needn't exist.
    func remove(_ entries: [DiskIndex.Entry]) throws(FileError) {
        for entry in entries {
            do { try self.files.remove(self.path(of: entry)) } catch {
                guard case .notFound = error else { throw error }
            }
        }
    }

    // MARK: Directories

    /// Returns how much more the cache may write, or `nil` if its directory doesn't exist. The
    /// result is negative if the file system is too full.
    func spareBytes() throws(FileError) -> Int? {
        guard try self.files.status(self.root) != nil else { return nil }
        let space = try self.files.space(self.root)
        return Int(clamping: space.freeBytes) - Int(min(space.totalBytes / 20, Self.reserveBytes))
    }

    /// Creates the directory if necessary, and returns the names of its shards.
    func shards() throws(FileError) -> [String] {
        try self.files.makeDirectory(self.root)
        return try self.files.list(self.root).filter { UInt8($0, radix: 16) != nil }
    }

    /// Returns the slices in a shard, ignoring other files.
    func entries(in shard: String) throws(FileError) -> [DiskIndex.Entry] {
        try self.files.list(self.root + "/" + shard).compactMap { name in
            guard let entry = Self.entry(named: name), Self.name(of: entry) == name,
                Self.shard(of: entry) == shard
            else { return nil }
            return entry
        }
    }

    func removeAll() throws(FileError) { try self.files.removeTree(self.root) }

    // MARK: Names

    package func path(of entry: DiskIndex.Entry) -> String {
        "\(self.root)/\(Self.shard(of: entry))/\(Self.name(of: entry))"
    }

    private static func shard(of entry: DiskIndex.Entry) -> String {
        String(entry.key.chunk.partition(partitionBits: 8).rawValue, radix: 16)
    }

    private static func name(of entry: DiskIndex.Entry) -> String {
        let label = entry.label.map { "." + String($0, radix: 16) } ?? ""
        return "\(entry.key.chunk).\(entry.key.slice).\(entry.sizeBytes)\(label)"
    }

    package static func entry(named name: String) -> DiskIndex.Entry? {
        let fields = name.splitBytes(separator: ".")
        let chunk = fields.first?.splitBytes(separator: "-").compactMap { UInt64($0, radix: 16) }
        guard fields.count >= 3, let chunk, chunk.count == 2, let slice = UInt8(fields[1]),
            let size = UInt32(fields[2])
        else { return nil }
        return DiskIndex.Entry(
            SliceKey(chunk: ChunkName(high: chunk[0], low: chunk[1]), slice: Int(slice)),
            sizeBytes: Int(size), label: fields.count > 3 ? UInt64(fields[3], radix: 16) : nil)
    }
}
