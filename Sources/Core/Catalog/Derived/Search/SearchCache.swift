import Primitives

/// The search indexes in a node's memory. They are evicted by size times idle time, and none may
/// fill the cache, so one large drive can't displace all the small ones.
public struct SearchCache: Sendable {
    struct Limits {
        let indexBytes: Int
        let rowsPerQuery: Int
        let rowsPerScan: Int
    }

    /// A drive's index while a query has it. Searches of other drives can run meanwhile.
    public struct Loan: Sendable {
        let drive: BucketName
        let limits: Limits
        var index: SearchIndex
    }

    private struct Entry {
        /// It is `nil` while it is lent, and its size still counts.
        var index: SearchIndex?
        var sizeBytes = 0
        var lastUse: UInt64 = 0
    }

    private let limits: Limits
    private let capacityBytes: Int
    private var entries: [BucketName: Entry] = [:]
    private var uses: UInt64 = 0
    public private(set) var sizeBytes = 0

    /// - Parameters:
    ///   - rowsPerQuery: The most rows that a query reads to update an index. The default takes
    ///     less than a tenth of a second.
    ///   - rowsPerScan: The most work that it then does in memory, see `ScanBudget`. The default
    ///     suffices for the largest index of ordinary names.
    public init(capacityBytes: Int, rowsPerQuery: Int = 20_000, rowsPerScan: Int = 400_000) {
        self.capacityBytes = capacityBytes
        // An index addresses its names with 32 bits.
        self.limits = Limits(
            indexBytes: min(capacityBytes / 8 * 7, Int(Int32.max)), rowsPerQuery: rowsPerQuery,
            rowsPerScan: rowsPerScan)
    }

    /// Hands out a drive's index, or an empty one, so that changing it makes no copy. The caller
    /// must `takeBack` the loan before it asks for the same drive again.
    public mutating func lend(_ drive: BucketName) -> Loan {
        self.uses += 1
        var entry = self.entries.removeValue(forKey: drive) ?? Entry()
        let index = entry.index ?? SearchIndex()
        (entry.index, entry.lastUse) = (nil, self.uses)
        self.entries[drive] = entry
        return Loan(drive: drive, limits: self.limits, index: index)
    }

    /// Keeps a lent index, unless it was evicted meanwhile.
    public mutating func takeBack(_ loan: Loan) {
        guard self.remove(loan.drive), !loan.index.entries.isEmpty else { return }
        self.sizeBytes += loan.index.sizeBytes
        if self.sizeBytes > self.capacityBytes {
            let weights = self.entries.mapValues {
                (Double($0.sizeBytes) * Double(self.uses - $0.lastUse + 1), $0.lastUse)
            }
            // Freeing a little more than necessary makes sorting rare.
            for (other, _) in weights.sorted(by: { $0.value > $1.value })
            where self.sizeBytes > self.capacityBytes / 32 * 31 { _ = self.remove(other) }
        }
        self.uses += 1
        self.entries[loan.drive] = Entry(
            index: loan.index, sizeBytes: loan.index.sizeBytes, lastUse: self.uses)
    }

    private mutating func remove(_ drive: BucketName) -> Bool {
        guard let entry = self.entries.removeValue(forKey: drive) else { return false }
        self.sizeBytes -= entry.sizeBytes
        return true
    }
}
