import Primitives

/// The search indexes in a node's memory. The least recently used ones are evicted.
package struct SearchCache: Sendable {
    struct Limits {
        let indexBytes: Int
        let rowsPerQuery: Int
    }

    let limits: Limits
    private let capacityBytes: Int
    private var indexes: [BucketName: (index: SearchIndex, lastUse: UInt64)] = [:]
    private var uses: UInt64 = 0
    package private(set) var sizeBytes = 0

    /// - Parameter rowsPerQuery: The most rows that a query reads to update an index. The default
    ///   takes less than a tenth of a second.
    package init(capacityBytes: Int, rowsPerQuery: Int = 20_000) {
        self.capacityBytes = capacityBytes
        // An index addresses its names with 32 bits.
        self.limits = Limits(
            indexBytes: min(capacityBytes, Int(Int32.max)), rowsPerQuery: rowsPerQuery)
    }

    /// Removes and returns a drive's index, so that changing it makes no copy. Returns an empty
    /// index if there is none.
    mutating func take(_ drive: BucketName) -> SearchIndex {
        guard let index = self.indexes.removeValue(forKey: drive)?.index else {
            return SearchIndex()
        }
        self.sizeBytes -= index.sizeBytes
        return index
    }

    mutating func put(_ index: SearchIndex, of drive: BucketName) {
        self.sizeBytes += index.sizeBytes
        if self.sizeBytes > self.capacityBytes {
            // Freeing an eighth more than necessary makes sorting rare.
            for (oldest, _) in self.indexes.mapValues(\.lastUse).sorted(by: { $0.value < $1.value })
            where self.sizeBytes > self.capacityBytes / 8 * 7 { _ = self.take(oldest) }
        }
        self.uses += 1
        self.indexes[drive] = (index, self.uses)
    }
}
