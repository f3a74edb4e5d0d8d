import Catalog
import Primitives

/// Maps the chunks of an upload to the parts of a multipart upload.
///
/// Some clients name chunks 0, 1, 2 and so on, and others by offset or byte range. Part numbers end
/// at 10,000, so offsets are divided by a unit that suits the file's size.
package struct ChunkPlan: Equatable {
    /// The smallest chunk size of any client, in bytes. Only a file's last chunk is smaller.
    private static let minUnit: UInt64 = 1_000_000
    private static let maxParts = UInt64(CatalogLimits.partsPerUpload)

    @Memberwise package struct Chunk: Equatable {
        @Label("_") package let number: PartNumber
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
        if bounds.count == 2, let offset = bounds[0], bounds[1] != nil {
            // Chunks smaller than the unit would overwrite each other.
            return (1..<self.unit).contains(offset) ? nil : self.number(at: offset)
        }
        guard let number = UInt64(name) else { return nil }
        return self.number(at: number < Self.maxParts ? number * self.unit : number)
    }

    private func number(at offset: UInt64) -> PartNumber? {
        PartNumber(Int(clamping: offset / self.unit) + 1)
    }

    /// Returns the contiguous chunks from the start of the file, assuming that names are offsets.
    private func chain(_ chunks: [Chunk]) -> [(offset: UInt64, chunk: Chunk)] {
        let byNumber = Dictionary(uniqueKeysWithValues: chunks.map { ($0.number, $0) })
        var chain: [(offset: UInt64, chunk: Chunk)] = []
        var offset: UInt64 = 0
        while let number = self.number(at: offset), let chunk = byNumber[number], chunk.size > 0,
            chain.last?.chunk.number != number
        {
            chain.append((offset, chunk))
            offset += chunk.size
        }
        return chain
    }

    /// Returns whether the chunks are numbered consecutively from 0, or from 1 as the mobile apps
    /// do.
    private static func areCounted(_ chunks: [Chunk]) -> Bool {
        let first = min(chunks.first.map { Int($0.number.rawValue) } ?? 1, 2)
        return chunks.enumerated().allSatisfy {
            Int($0.element.number.rawValue) == $0.offset + first
        }
    }

    /// Returns the names and sizes of the chunks for a client that resumes. Empty chunks count as
    /// deleted.
    package func list(_ chunks: [Chunk]) -> [(name: String, size: UInt64)] {
        let chain = self.chain(chunks)
        let present = chunks.filter { $0.size > 0 }
        if chain.count == present.count { return chain.map { ("\($0.offset)", $0.chunk.size) } }
        // With offsets, only the chunks before the first gap are usable.
        guard Self.areCounted(present) else { return chain.map { ("\($0.offset)", $0.chunk.size) } }
        return present.map { ("\($0.number.rawValue - 1)", $0.size) }
    }

    /// Returns the chunks that make up the file, or `nil` if some are missing.
    ///
    /// - Parameter size: The file's declared size in bytes, if any.
    package func file(of chunks: [Chunk], size: UInt64?) -> [Chunk]? {
        let present = chunks.filter { $0.size > 0 }
        guard let size else {
            let hasNoGap = Self.areCounted(present) || self.chain(chunks).count == present.count
            return hasNoGap && !present.isEmpty ? present : nil
        }
        // A client may resume with different offsets and leave unused chunks behind.
        return [self.chain(chunks).map(\.chunk), present].first { chunks in
            !chunks.isEmpty && chunks.reduce(0) { $0 + $1.size } == size
        }
    }
}
