import Primitives

/// The search indexes in a node's memory. They are evicted by size times idle time, and none may
/// fill the cache, so one large drive can't displace all the small ones.
public struct SearchCache: Sendable {
    struct Limits {
        let indexBytes: Int
        let rowsPerQuery: Int
    }

    let limits: Limits
    private let capacityBytes: Int
    private var indexes: [BucketName: (index: SearchIndex, lastUse: UInt64)] = [:]
    private var uses: UInt64 = 0
    public private(set) var sizeBytes = 0

    /// - Parameter rowsPerQuery: The most rows that a query reads to update an index. The default
    ///   takes less than a tenth of a second.
    public init(capacityBytes: Int, rowsPerQuery: Int = 20_000) {
        self.capacityBytes = capacityBytes
        // An index addresses its names with 32 bits.
        self.limits = Limits(
            indexBytes: min(capacityBytes / 8 * 7, Int(Int32.max)), rowsPerQuery: rowsPerQuery)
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
            let weights = self.indexes.mapValues {
                (Double($0.index.sizeBytes) * Double(self.uses - $0.lastUse + 1), $0.lastUse)
            }
            // Freeing a little more than necessary makes sorting rare.
            for (other, _) in weights.sorted(by: { $0.value > $1.value })
            where self.sizeBytes > self.capacityBytes / 32 * 31 { _ = self.take(other) }
        }
        self.uses += 1
        self.indexes[drive] = (index, self.uses)
    }
}
