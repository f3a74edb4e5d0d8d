import Catalog
import Primitives

/// Which part of an upload a chunk is. Some clients name their chunks 0, 1, 2 and so on, others by their offsets or ranges
/// in the file. Parts have numbers up to 10,000, so an offset is divided by a unit that fits the file.
package struct ChunkPlan: Equatable {
    /// No client sends smaller chunks than this, but the last.
    private static let minUnit: UInt64 = 1_000_000
    private static let most = UInt64(CatalogLimits.partsPerUpload)

    package struct Chunk: Equatable {
        package let number: PartNumber
        package let size: UInt64

        package init(_ number: PartNumber, size: UInt64) {
            self.number = number
            self.size = size
        }
    }

    package let unit: UInt64

    /// - Parameter unit: any number. The nearest one that fits a file is used.
    package init(unit: UInt64) {
        self.unit = min(max(unit, Self.minUnit), CatalogLimits.objectBytes)
    }

    /// - Parameter size: of the file, as the client states it; nil: it hasn't.
    package init(for size: UInt64?) {
        let size = min(size ?? 0, CatalogLimits.objectBytes)
        self.init(unit: (size + Self.most - 2) / (Self.most - 1))
    }

    /// Nil for what no client calls a chunk.
    package func number(of name: String) -> PartNumber? {
        let bounds = name.split(separator: "-", omittingEmptySubsequences: false).map { UInt64($0) }
        if bounds.count == 2, let offset = bounds[0], bounds[1] != nil {
            // Chunks that are smaller than the unit would replace each other.
            return (1..<self.unit).contains(offset) ? nil : self.number(at: offset)
        }
        guard let number = UInt64(name) else { return nil }
        return self.number(at: number < Self.most ? number * self.unit : number)
    }

    private func number(at offset: UInt64) -> PartNumber? {
        PartNumber(Int(clamping: offset / self.unit) + 1)
    }

    /// The chunks that follow each other from the beginning of the file, if their names are offsets.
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

    /// Whether the chunks are numbered without a gap, from 0 or, as phones do it, from 1.
    private static func areCounted(_ chunks: [Chunk]) -> Bool {
        let first = min(chunks.first.map { Int($0.number.rawValue) } ?? 1, 2)
        return chunks.enumerated().allSatisfy {
            Int($0.element.number.rawValue) == $0.offset + first
        }
    }

    /// What a client that was interrupted gets to know of its chunks: their names and sizes. Deleted ones are empty.
    package func list(_ chunks: [Chunk]) -> [(name: String, size: UInt64)] {
        let chain = self.chain(chunks)
        let present = chunks.filter { $0.size > 0 }
        if chain.count == present.count { return chain.map { ("\($0.offset)", $0.chunk.size) } }
        // Chunks by offset with a gap: only those before it are of use.
        guard Self.areCounted(present) else { return chain.map { ("\($0.offset)", $0.chunk.size) } }
        return present.map { ("\($0.number.rawValue - 1)", $0.size) }
    }

    /// The chunks that are the file; nil if some are missing.
    ///
    /// - Parameter size: of the file; nil: the client hasn't said it.
    package func file(of chunks: [Chunk], size: UInt64?) -> [Chunk]? {
        let present = chunks.filter { $0.size > 0 }
        guard let size else {
            let hasNoGap = Self.areCounted(present) || self.chain(chunks).count == present.count
            return hasNoGap && !present.isEmpty ? present : nil
        }
        // After an interruption a client may go on with other offsets, and leave chunks that nothing needs.
        return [self.chain(chunks).map(\.chunk), present].first { chunks in
            !chunks.isEmpty && chunks.reduce(0) { $0 + $1.size } == size
        }
    }
}
