import ChunkProtocol
import Primitives
import SimulatedRuntime

/// The chunks and fragments that a disk would have after a power cut. It reads the segments itself,
/// without the store or its index.
package struct DurableRecords {
    package struct Extent: Equatable {
        package let path: String
        package let offset: Int
        package let header: SegmentFormat.Header
    }

    /// The newest record of each name that no tombstone follows.
    package private(set) var live: [ChunkName: Extent] = [:]
    private let disk: SimulatedDisk
    private var segments: [String: (file: DurableFile, syncCount: Int, extents: [Extent])] = [:]
    private var faultCount = 0

    package init(_ disk: SimulatedDisk) {
        self.disk = disk
        self.update()
    }

    /// Whether a crash or damage may have changed the disk without a sync.
    var isStale: Bool { self.faultCount != self.disk.damageCount + self.disk.processGeneration }

    /// Reads the headers in the segments that have changed.
    mutating func update() {
        let known = self.isStale ? [:] : self.segments
        self.faultCount = self.disk.damageCount + self.disk.processGeneration
        (self.segments, self.live) = ([:], [:])
        for file in self.disk.durableFiles(suffix: ".segment") {
            let cached = known[file.path].flatMap { $0.syncCount == file.syncCount ? $0 : nil }
            let extents = cached?.extents ?? Self.extents(in: file)
            self.segments[file.path] = (file, file.syncCount, extents)
            for extent in extents {
                switch extent.header {
                case .chunk(let record): self.live[record.name] = extent
                case .tombstones(let dead): for chunk in dead.chunks { self.live[chunk.name] = nil }
                }
            }
        }
    }

    /// Returns a record if all its frames match their checksums.
    package func read(_ name: ChunkName) -> StoredRecord? {
        guard let extent = self.live[name], case .chunk(let header) = extent.header,
            let file = self.segments[extent.path]?.file
        else { return nil }
        var bytes: [UInt8] = []
        while bytes.count < header.recordBytes {
            guard let page = file.page(at: extent.offset + bytes.count) else { return nil }
            bytes += page
        }
        bytes.removeFirst(header.headerBytes)
        let record = StoredRecord(name, body: header.frames.pieces(of: bytes))
        return record.frames == header.frames ? record : nil
    }

    private static func extents(in file: DurableFile) -> [Extent] {
        let number = UInt64(file.path.dropLast(".segment".count).suffix(16), radix: 16) ?? 0
        var (extents, offset) = ([Extent](), 0)
        while offset < file.sizeBytes {
            let header = file.page(at: offset).flatMap {
                try? SegmentFormat.readHeader($0[...], segment: number, offset: UInt64(offset))
            }
            if let header {
                extents.append(Extent(path: file.path, offset: offset, header: header))
            }
            offset += header?.recordBytes ?? SegmentFormat.alignment
        }
        return extents
    }
}
