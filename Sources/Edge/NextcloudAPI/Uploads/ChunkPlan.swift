import Catalog
import Primitives

/// Maps the chunks of an upload to the parts of a multipart upload.
///
/// Some clients name chunks 0, 1, 2 and so on, and others by offset or byte range. Part numbers end
/// at 10,000, so offsets are divided by a unit that suits the file's size.
package struct ChunkPlan: Equatable {
    /// The smallest chunk size of any client, in bytes. Only a file's last chunk is smaller.
    private static let minUnit: UInt64 = 256 << 10
    private static let maxParts = UInt64(CatalogLimits.partsPerUpload)

    @Memberwise package struct Chunk: Equatable {
        @Label("_") package let number: PartNumber
        /// The index or offset by which the client named it.
        package let label: UInt64
        package let size: UInt64
    }

    package let unit: UInt64

    /// Creates a plan with a unit in bytes, which is clamped to the valid range.
    package init(unit: UInt64) {
        self.unit = min(max(unit, Self.minUnit), CatalogLimits.objectBytes)
    }

    /// Creates a plan for a file size in bytes, or for `nil` if the client declared none.
    package init(for size: UInt64?) {
        let size = min(size ?? 0, CatalogLimits.objectBytes)
        self.init(unit: (size + Self.maxParts - 2) / (Self.maxParts - 1))
    }

    /// Returns the part number for a chunk's name, or `nil` if the name is invalid.
    package func number(of name: String) -> PartNumber? {
        let bounds = name.split(separator: "-", omittingEmptySubsequences: false).map { UInt64($0) }
        guard let label = Self.label(of: name), bounds.count <= 2, !bounds.contains(nil) else {
            return nil
        }
        if bounds.count == 1, label < Self.maxParts { return self.number(at: label * self.unit) }
        // Such an offset would share the first chunk's part.
        return (1..<self.unit).contains(label) ? nil : self.number(at: label)
    }

    /// Returns the index or offset in a chunk's name.
    package static func label(of name: String) -> UInt64? { UInt64(name.prefix { $0 != "-" }) }

    private func number(at offset: UInt64) -> PartNumber? {
        PartNumber(Int(clamping: offset / self.unit) + 1)
    }

    /// Returns the contiguous chunks from the start of the file, assuming that names are offsets.
    private func chain(_ chunks: [Chunk]) -> [Chunk] {
        var chain: [Chunk] = []
        var offset: UInt64 = 0
        for chunk in chunks where chunk.label == offset && chunk.size > 0 {
            chain.append(chunk)
            offset += chunk.size
        }
        return chain
    }

    /// Returns whether the chunks are numbered consecutively from 0, or from 1 as the mobile apps
    /// do.
    private static func areCounted(_ chunks: [Chunk]) -> Bool {
        let first = min(chunks.first?.label ?? 0, 1)
        return zip(chunks, first...).allSatisfy { $0.label == $1 }
    }

    /// Returns the names and sizes of the chunks for a client that resumes. Empty chunks count as
    /// deleted.
    package func list(_ chunks: [Chunk]) -> [(name: String, size: UInt64)] {
        let present = chunks.filter { $0.size > 0 }
        // With offsets, only the chunks before the first gap are usable.
        let usable = Self.areCounted(present) ? present : self.chain(chunks)
        return usable.map { ("\($0.label)", $0.size) }
    }

    /// Returns the chunks that make up the file, or `nil` if some are missing.
    ///
    /// - Parameter size: The file's declared size in bytes, if any.
    package func file(of chunks: [Chunk], size: UInt64?) -> [Chunk]? {
        let present = chunks.filter { $0.size > 0 }
        // Indices and offsets that are mixed may be in another order than their parts.
        guard zip(present, present.dropFirst()).allSatisfy({ $0.label < $1.label }) else {
            return nil
        }
        guard let size else {
            let hasNoGap = Self.areCounted(present) || self.chain(chunks).count == present.count
            return hasNoGap && !present.isEmpty ? present : nil
        }
        // A client may resume with different offsets and leave unused chunks behind.
        return [self.chain(chunks), present].first { chunks in
            !chunks.isEmpty && chunks.reduce(0) { $0 + $1.size } == size
        }
    }
}
