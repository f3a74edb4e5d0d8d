package import OrderedStorage
package import Primitives
internal import Wire

/// A walk over all rows that say how often chunks are referenced. It first reads the rows of
/// manifests, which name chunks, and then the rows of chunks, which count references. It reads one
/// frozen view, a bounded number of rows at a time, and remembers only its place.
package struct ReferenceWalk: Sendable {
    private enum Stage: Sendable {
        /// - Parameter next: where the next step begins.
        case manifests(next: [UInt8])
        case chunks(next: [UInt8])
        case finished
    }

    private var stage = Stage.manifests(next: [])
    private var owned = OwnedSlots()

    /// Finds out which slots the group owns. Rows of other slots are moving and may be incomplete,
    /// so this group must not correct them.
    private struct OwnedSlots: Sendable {
        /// The slot of the last row.
        private var known: (slot: Slot, isOwned: Bool)?

        mutating func contains(_ slot: Slot, by view: CatalogView) throws(StoreError) -> Bool {
            if let known, known.slot == slot { return known.isOwned }
            var isOwned = false
            if case .owned = try view.ownership(of: slot) { isOwned = true }
            self.known = (slot, isOwned)
            return isOwned
        }
    }

    package init() {}

    package var isFinished: Bool {
        guard case .finished = self.stage else { return false }
        return true
    }

    /// Reads the next rows, at most `limit`. Blocking.
    package mutating func step(
        over view: CatalogView, limit: Int, into count: inout some ReferenceCounting
    ) throws(StoreError) {
        switch self.stage {
        case .manifests(let next):
            var owned = self.owned
            defer { self.owned = owned }
            let last = try Self.walk(
                view, CatalogFamilies.manifests, KeyRange(start: next, end: nil), limit
            ) { (pair) throws(StoreError) in
                let (slot, row) = try Self.manifestRow(pair)
                guard try owned.contains(slot, by: view) else { return }
                for chunk in row.chunks { count.name(chunk, in: slot) }
            }
            self.stage = last.map { .manifests(next: $0 + [0]) } ?? .chunks(next: [])
        case .chunks(let next):
            let all = CatalogKeys.chunks
            let range = KeyRange(start: next.isEmpty ? all.start : next, end: all.end)
            var owned = self.owned
            defer { self.owned = owned }
            let last = try Self.walk(view, CatalogFamilies.rows, range, limit) {
                (pair) throws(StoreError) in
                let (key, row) = try Self.chunkRow(pair)
                guard try owned.contains(key.slot, by: view) else { return }
                count.count(key, row)
            }
            self.stage = last.map { .chunks(next: $0 + [0]) } ?? .finished
        case .finished: break
        }
    }

    /// Returns the key of the last row, or nil at the end of the range.
    private static func walk(
        _ view: CatalogView, _ family: Family, _ range: KeyRange, _ limit: Int,
        _ visit: (KeyValue) throws(StoreError) -> Void
    ) throws(StoreError) -> [UInt8]? {
        let cursor = view.scan(family, range)
        var last: [UInt8] = []
        for _ in 0..<max(1, limit) {
            guard let pair = try cursor.next() else { return nil }
            try visit(pair)
            last = pair.key
        }
        return last
    }

    private static func manifestRow(
        _ pair: KeyValue
    ) throws(StoreError) -> (Slot, ManifestRow) {
        do throws(FormatError) {
            var reader = KeyReader(pair.key)
            let slot = Slot(rawValue: try reader.read())
            return (slot, try ManifestRow(decoding: pair.value))
        } catch {
            throw .corrupt("manifests \(Hex.encode(pair.key)) cannot be read: \(error)")
        }
    }

    private static func chunkRow(_ pair: KeyValue) throws(StoreError) -> (ChunkKey, ChunkRow) {
        do throws(FormatError) {
            return (
                try CatalogKeys.chunk(ofKey: pair.key), try ChunkRow(decoding: pair.value)
            )
        } catch {
            throw .corrupt("rows \(Hex.encode(pair.key)) is no chunk: \(error)")
        }
    }
}

/// Receives what a walk reads.
package protocol ReferenceCounting {
    /// A manifest names the chunk. Called once for each time.
    mutating func name(_ chunk: ChunkReference, in slot: Slot)
    /// The chunk's own row.
    mutating func count(_ key: ChunkKey, _ row: ChunkRow)
}

/// Checks in constant memory whether the rows of chunks count the references that manifests have.
///
/// All chunks are divided into `partCount` parts. For each part there are two sums modulo 2^64. One
/// adds a hash of each chunk that a manifest names. The other adds the hash of each chunk that has
/// a row, multiplied by its count. The order of the rows doesn't matter. If the counts are wrong,
/// the sums are still equal with a probability of 2^-64.
package struct ReferenceSums: ReferenceCounting, Equatable, Sendable {
    package static let partBits = 8
    package static let partCount = 1 << partBits

    private var named = [UInt64](repeating: 0, count: Self.partCount)
    private var counted = [UInt64](repeating: 0, count: Self.partCount)
    /// The number of chunks with a row, and of the references that the rows count.
    package private(set) var chunks: UInt64 = 0
    package private(set) var references: UInt64 = 0

    package init() {}

    package mutating func name(_ chunk: ChunkReference, in slot: Slot) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        self.named[Self.part(of: key)] &+= Self.hash(of: key)
    }

    package mutating func count(_ key: ChunkKey, _ row: ChunkRow) {
        self.counted[Self.part(of: key)] &+= row.references &* Self.hash(of: key)
        self.chunks += 1
        self.references &+= row.references
    }

    /// The parts in which the rows don't count the references that manifests have.
    package var differing: [ReferencePart] {
        (0..<Self.partCount).filter { self.named[$0] != self.counted[$0] }.map {
            ReferencePart(bits: Self.partBits, value: UInt32($0))
        }
    }

    private static func part(of key: ChunkKey) -> Int {
        Int(key.name.partition(partitionBits: Self.partBits).rawValue)
    }

    private static func hash(of key: ChunkKey) -> UInt64 {
        StableHash.mix(
            StableHash.mix(StableHash.mix(key.name.incarnation) &+ key.name.counter)
                &+ UInt64(key.slot.rawValue))
    }
}

/// A part of all chunks: those for which the hash of the name begins with these bits.
package struct ReferencePart: Equatable, Sendable {
    package static let maxBits = 20

    package let bits: Int
    package let value: UInt32

    package init(bits: Int, value: UInt32) {
        self.bits = bits
        self.value = value
    }

    func contains(_ name: ChunkName) -> Bool {
        name.partition(partitionBits: self.bits).rawValue == self.value
    }

    /// The first sixteenth of this part. Nil if it would be smaller than parts can be.
    package var narrowed: ReferencePart? {
        guard self.bits + 4 <= Self.maxBits else { return nil }
        return ReferencePart(bits: self.bits + 4, value: self.value << 4)
    }
}

/// Counts the references in a part chunk by chunk, in bounded memory.
package struct ReferenceTally: ReferenceCounting, Sendable {
    package let part: ReferencePart
    private let limit: Int
    private var entries: [ChunkKey: Entry] = [:]
    /// Whether the part has more chunks than can be counted at once. Count a narrower part instead.
    package private(set) var isOverfull = false

    private struct Entry: Sendable {
        var named: Int64 = 0
        var counted: Int64 = 0
        var sealedLength: UInt32 = 0
    }

    /// - Parameter limit: the most chunks to count. Each takes some 64 bytes of memory.
    package init(_ part: ReferencePart, limit: Int) {
        self.part = part
        self.limit = limit
    }

    package mutating func name(_ chunk: ChunkReference, in slot: Slot) {
        self.change(ChunkKey(slot: slot, name: chunk.name)) {
            $0.named += 1
            $0.sealedLength = chunk.sealedLength
        }
    }

    package mutating func count(_ key: ChunkKey, _ row: ChunkRow) {
        self.change(key) {
            $0.counted = Int64(clamping: row.references)
            $0.sealedLength = row.sealedLength
        }
    }

    private mutating func change(_ key: ChunkKey, _ body: (inout Entry) -> Void) {
        guard !self.isOverfull, self.part.contains(key.name) else { return }
        body(&self.entries[key, default: Entry()])
        guard self.entries.count > self.limit else { return }
        self.isOverfull = true
        self.entries = [:]
    }

    /// The corrections for the rows of this part, in the order of the chunks.
    package var corrections: [CorrectReferences.Correction] {
        self.entries.filter { $0.value.named != $0.value.counted }
            .sorted { $0.key < $1.key }
            .map { key, entry in
                .init(
                    key: key, delta: entry.named - entry.counted,
                    sealedLength: entry.sealedLength)
            }
    }
}
