import OrderedStorage
import Primitives
import Wire

// Finds the chunks whose reference count differs from the number of references in manifests.
//
// Garbage collection trusts the count in a chunk's row. If a bug leaves it too low, the chunk is
// deleted while a file needs it; if too high, it is never deleted. So the leader recounts now and
// then (`ReferenceRecount`). A table of all chunks might not fit into memory, so it has two phases,
// each of which runs a `ReferenceScan` over the same snapshot:
//
// 1. `ReferenceSums` finds out in 4 KiB which of 256 *parts* of the chunks have a wrong count.
//    Normally none has, and the recount ends.
// 2. For each such part, `ReferenceTally` counts chunk by chunk, and returns the corrections.
//
// For example, three manifests reference chunk C, whose row says 2. C is in part 90, and has the
// hash h. The manifests add 3h to one sum of that part, and the row adds 2h to the other. Every
// correct chunk adds the same to both, so only part 90 differs. Its tally finds 3 references and a
// count of 2 for C, and so a difference of +1, which `CorrectReferences` applies.
//
// What must stay true, since a false correction can itself delete a chunk that is needed:
//
// - All steps of a scan read one snapshot. Otherwise a file that is stored between the manifests
//   and the chunk rows would have a count without a reference, which would be "corrected" to zero.
// - Each row is visited exactly once, and only if the group owns its slot.
// - A tally that has dropped anything returns no corrections.
// - A row that the scan leaves out looks like a wrong count. So counts come from point lookups, and
//   the leader lowers none until a witness has confirmed the scan's manifests.
//
// In a very large group, a part can have too many chunks for a tally. Both phases are then repeated
// within it: `ReferenceSums(within:)` divides it into 256 narrower parts, and each of those that
// differs gets a tally. Tallying all of them instead would take 256 scans of the whole group.

/// A resumable scan of all manifest rows, which hold references, and then of all chunk rows, which
/// count them. It reads one snapshot in bounded steps, and keeps only its position.
public struct ReferenceScan: Sendable {
    private enum Stage: Sendable {
        /// `next` is the key at which the next step begins.
        case manifests(next: [UInt8])
        case chunks(next: [UInt8])
        case finished
    }

    private var stage = Stage.manifests(next: [])
    private var owned = OwnedSlots()
    /// The digest of the rows that were read, for a witness to confirm.
    public private(set) var digest = RowDigest()

    /// Tracks which slots the group owns. Rows of other slots are in transit and may be incomplete:
    /// a chunk's row without its manifests would look unreferenced, and lose its count.
    private struct OwnedSlots: Sendable {
        /// The slot of the previous row. Rows are sorted by slot, so this saves most lookups.
        private var known: (slot: Slot, isOwned: Bool)?

        mutating func contains(_ slot: Slot, by view: CatalogView) throws(StoreError) -> Bool {
            if let known, known.slot == slot { return known.isOwned }
            let isOwned = try view.owns(slot)
            self.known = (slot, isOwned)
            return isOwned
        }
    }

    public init() {}

    public var isFinished: Bool {
        guard case .finished = self.stage else { return false }
        return true
    }

    /// Scans up to `limit` more rows. This may block on the disk.
    ///
    /// - Throws: `StoreError` if the store fails or holds a corrupt row.
    public mutating func step(
        over view: CatalogView, limit: Int, into count: inout some ReferenceCounting
    ) throws(StoreError) {
        switch self.stage {
        case .manifests(let next):
            // A long manifest has several rows. Leaving the rest of the key unparsed reads them
            // all.
            let table = Table<Key2<Slot, TrailingBytes>, ManifestRow>(kind: Tables.manifests.kind)
            let next = try self.scan(table.all.from(next), of: view, limit) { key, row in
                for chunk in row.chunks { count.addReference(to: chunk, in: key.0) }
            }
            self.stage =
                next.map { .manifests(next: $0) } ?? .chunks(next: Tables.chunks.all.prefix)
        case .chunks(let next):
            let next = try self.scan(Tables.chunks.all.from(next), of: view, limit) {
                count.addRow($0, $1)
            }
            self.stage = next.map { .chunks(next: $0) } ?? .finished
        case .finished: break
        }
    }

    /// Reads up to `limit` rows, and visits those in owned slots. Returns the key to continue at,
    /// or `nil` at the end of the range.
    private mutating func scan<Key, Value: WireMessage>(
        _ rows: RowRange<Key, Value>, of view: CatalogView, _ limit: Int,
        _ visit: (Key.Field, Value) -> Void
    ) throws(StoreError) -> [UInt8]? {
        let cursor = view.scan(rows)
        var last: [UInt8] = []
        // With no row read, `last` would be empty, and the scan would start over.
        for _ in 0..<max(1, limit) {
            guard let row = try cursor.next() else { return nil }
            self.digest.add(row.pair, in: rows.table.kind.family)
            let (key, value) = (try row.fields(), try row.value())
            if let slot = row.key.name.slot, try self.owned.contains(slot, by: view) {
                visit(key, value)
            }
            last = row.key.bytes
        }
        // The smallest key after `last`. Continuing at `last` would count that row twice.
        return last + [0]
    }
}

/// Accumulates what a `ReferenceScan` reads.
public protocol ReferenceCounting {
    /// Records one reference from a manifest to the chunk.
    mutating func addReference(to chunk: ChunkReference, in slot: Slot)
    /// Records the chunk's own row.
    mutating func addRow(_ key: ChunkKey, _ row: ChunkRow)
}

/// Checks in constant memory whether reference counts match the manifests.
///
/// Chunks are divided into `partCount` parts, each with two sums modulo 2^64. One adds a chunk's
/// hash for every reference in a manifest; the other adds the hash times the count in the chunk's
/// row. Row order doesn't matter. Wrong counts go undetected with a probability of 2^-64.
public struct ReferenceSums: ReferenceCounting, Equatable, Sendable {
    public static let partBits = 8
    public static let partCount = 1 << partBits

    /// The chunks that are divided into parts, or `nil` for all chunks.
    private let whole: ReferencePart?
    private var referenced = [UInt64](repeating: 0, count: Self.partCount)
    private var counted = [UInt64](repeating: 0, count: Self.partCount)
    /// The number of chunk rows scanned. `references` is the sum of their counts.
    public private(set) var chunks: UInt64 = 0
    public private(set) var references: UInt64 = 0

    /// Creates sums over all chunks, or over those of a part that `isDivisible`.
    public init(within whole: ReferencePart? = nil) {
        self.whole = whole
    }

    public mutating func addReference(to chunk: ChunkReference, in slot: Slot) {
        let key = ChunkKey(slot: slot, name: chunk.name)
        guard let index = self.index(of: key) else { return }
        self.referenced[index] &+= Self.hash(of: key)
    }

    public mutating func addRow(_ key: ChunkKey, _ row: ChunkRow) {
        guard let index = self.index(of: key) else { return }
        self.counted[index] &+= row.references &* Self.hash(of: key)
        self.chunks += 1
        self.references &+= row.references
    }

    /// The parts whose counts don't match the manifests.
    public var differing: [ReferencePart] {
        let first: UInt32 = (self.whole?.value ?? 0) << UInt32(Self.partBits)
        return (0..<Self.partCount).filter { self.referenced[$0] != self.counted[$0] }.map {
            ReferencePart(bits: self.bits, value: first + UInt32($0))
        }
    }

    /// The number of bits that identify one of the parts.
    private var bits: Int { (self.whole?.bits ?? 0) + Self.partBits }

    /// Returns the position of a chunk's sums, or `nil` if the chunk is outside `whole`.
    private func index(of key: ChunkKey) -> Int? {
        guard self.whole?.contains(key.name) ?? true else { return nil }
        return Int(key.name.partition(partitionBits: self.bits).rawValue) % Self.partCount
    }

    /// Returns a chunk's weight in the sums. With equal weights, one count that is too high would
    /// hide another that is too low.
    private static func hash(of key: ChunkKey) -> UInt64 {
        StableHash.mix(
            StableHash.mix(StableHash.mix(key.name.high) &+ key.name.low)
                &+ UInt64(key.slot.rawValue))
    }
}

/// The subset of chunks whose name hash begins with the given bits.
@Memberwise public struct ReferencePart: Equatable, Sendable {
    public static let maxBits = 24

    public let bits: Int
    public let value: UInt32

    func contains(_ name: ChunkName) -> Bool {
        name.partition(partitionBits: self.bits).rawValue == self.value
    }

    /// Whether `ReferenceSums` can divide this part without exceeding `maxBits`.
    public var isDivisible: Bool { self.bits + ReferenceSums.partBits <= Self.maxBits }
}

/// Counts the references to each chunk in one part, in bounded memory.
public struct ReferenceTally: ReferenceCounting, Sendable {
    public let part: ReferencePart
    private let limit: Int
    private var entries: [ChunkKey: Entry] = [:]
    /// Whether the part has too many chunks to count at once. If so, count a narrower part.
    public private(set) var isOverfull = false

    private struct Entry: Sendable {
        var referenced: Int64 = 0
        var counted: Int64 = 0
        var sealedLength: UInt32 = 0
        var checksum: UInt32 = 0
    }

    /// Creates a tally for at most `limit` chunks, each of which takes about 64 bytes.
    public init(_ part: ReferencePart, limit: Int) {
        self.part = part
        self.limit = limit
    }

    public mutating func addReference(to chunk: ChunkReference, in slot: Slot) {
        self.change(ChunkKey(slot: slot, name: chunk.name)) {
            $0.referenced += 1
            $0.sealedLength = chunk.sealedLength
            $0.checksum = chunk.checksum
        }
    }

    public mutating func addRow(_ key: ChunkKey, _ row: ChunkRow) {
        self.change(key) {
            $0.counted = Int64(clamping: row.references)
            // Manifests are scanned first, and their length wins: a row that was created for a
            // stray has none.
            if $0.referenced == 0 { $0.sealedLength = row.sealedLength }
        }
    }

    private mutating func change(_ key: ChunkKey, _ body: (inout Entry) -> Void) {
        guard !self.isOverfull, self.part.contains(key.name) else { return }
        body(&self.entries[key, default: Entry()])
        guard self.entries.count > self.limit else { return }
        self.isOverfull = true
        // The scan isn't finished, so these entries lack references or counts. They would look like
        // errors.
        self.entries = [:]
    }

    /// Returns the corrections for this part, in chunk order. This may block on the disk.
    ///
    /// - Parameter view: The snapshot that was scanned.
    public func corrections(
        in view: CatalogView
    ) throws(StoreError) -> [CorrectReferences.Correction] {
        let differing = self.entries.filter { $0.value.referenced != $0.value.counted }
        return try differing.sorted { $0.key < $1.key }.map { (key, entry) throws(StoreError) in
            let counted = Int64(clamping: try view.chunk(key)?.references ?? 0)
            return CorrectReferences.Correction(
                key: key, delta: entry.referenced - counted, sealedLength: entry.sealedLength,
                checksum: entry.checksum)
        }.filter { $0.delta != 0 }
    }
}
