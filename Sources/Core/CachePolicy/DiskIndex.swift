import Primitives

/// Identifies a cached slice.
@Memberwise public struct SliceKey: Hashable, Sendable {
    public let chunk: ChunkName
    /// The index of the slice within its chunk.
    public let slice: Int
}

/// Decides which slices a disk cache holds.
///
/// A slice is admitted on its second request, so a scan writes and evicts nothing. First requests
/// are remembered in a ghost queue that covers as many bytes as the disk, as in S3-FIFO (Yang et
/// al., SOSP 2023). A slice that takes longer to be requested again would not have stayed until
/// then anyway. Eviction is by SIEVE.
public struct DiskIndex: Sendable {
    /// A slice on disk.
    @Memberwise public struct Entry: Equatable, Sendable {
        @Label("_") public let key: SliceKey
        public let sizeBytes: Int
        /// A hash by which the slice's chunk can be found, or `nil`.
        public private(set) var label: UInt64?
    }

    private struct Request: Hashable {
        let key: SliceKey
        let frame: Int
    }

    /// These two limits keep the index below 200 MiB of memory, however small the files are.
    private static let maxEntries = 1 << 20
    private static let maxGhosts = 1 << 18
    /// The unit in which file systems allocate space.
    private static let pageBytes = 4096

    private let capacityBytes: Int
    /// It never evicts by itself, because the caller must delete what is evicted.
    private var entries = SieveCache<SliceKey, Entry>(capacityBytes: .max)
    private var ghosts: SieveCache<Request, Void>
    private var labels: [UInt64: SliceKey] = [:]

    public init(capacityBytes: Int) {
        self.capacityBytes = capacityBytes
        self.ghosts = SieveCache(capacityBytes: capacityBytes)
    }

    /// The disk space that the entries occupy.
    public var usedBytes: Int { self.entries.sizeBytes }
    public var count: Int { self.entries.count }

    public func entry(for key: SliceKey) -> Entry? { self.entries.peek(key) }

    public func chunk(labelled label: UInt64) -> ChunkName? { self.labels[label]?.chunk }

    /// Records a request, whichever tier served it, and returns whether to add the slice.
    ///
    /// - Parameters:
    ///   - frame: Where the request began. A scan in small ranges visits each slice many times, but
    ///     at different frames.
    ///   - sizeBytes: The size of the part that was requested.
    public mutating func noteRequest(for key: SliceKey, frame: Int, sizeBytes: Int) -> Bool {
        guard self.entries.value(for: key) == nil else { return false }
        let request = Request(key: key, frame: frame)
        if self.ghosts.contains(request) { return true }
        // The minimum charge keeps the ghosts at `maxGhosts`, however small the requests are.
        let charge = max(sizeBytes, Self.pageBytes, self.capacityBytes / Self.maxGhosts)
        self.ghosts.insert((), for: request, sizeBytes: charge)
        return false
    }

    /// Adds or replaces an entry.
    ///
    /// - Parameter spareBytes: How much more of the file system the cache may use. It is negative
    ///   if the cache has to give space back.
    /// - Returns: The entries whose files must be deleted first, and whether the new one fits.
    public mutating func insert(
        _ entry: Entry, spareBytes: Int = .max
    ) -> (evicted: [Entry], isAdded: Bool) {
        let limit = self.usedBytes + min(spareBytes, self.capacityBytes - self.usedBytes)
        let size = (entry.sizeBytes + Self.pageBytes - 1) / Self.pageBytes * Self.pageBytes
        let isAdded = size <= limit
        var evicted = self.remove(entry.key).map { [$0] } ?? []
        while self.usedBytes + (isAdded ? size : 0) > limit || self.count >= Self.maxEntries,
            let victim = self.entries.evict()
        {
            self.removeLabel(of: victim)
            evicted.append(victim)
        }
        guard isAdded else { return (evicted, false) }
        self.entries.insert(entry, for: entry.key, sizeBytes: size)
        // If new entries were unvisited, the hand could stay close behind them forever. The slices
        // of a large file would then evict each other, while stale ones fill the disk.
        _ = self.entries.value(for: entry.key)
        if let label = entry.label { self.labels[label] = entry.key }
        return (evicted, true)
    }

    /// Removes a slice and returns its entry, if it has one.
    @discardableResult
    public mutating func remove(_ key: SliceKey) -> Entry? {
        guard let entry = self.entries.peek(key) else { return nil }
        self.entries.remove(key)
        self.removeLabel(of: entry)
        return entry
    }

    /// Removes all entries, but remembers what was requested.
    public mutating func removeAll() {
        self.entries = SieveCache(capacityBytes: .max)
        self.labels = [:]
    }

    private mutating func removeLabel(of entry: Entry) {
        if let label = entry.label, self.labels[label] == entry.key { self.labels[label] = nil }
    }
}
