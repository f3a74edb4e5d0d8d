import Primitives

/// The space for files, in bytes after compression and before replication.
@Memberwise public struct UsableCapacity: Codable, Equatable, Sendable {
    public let usedBytes: UInt64
    /// What the stores that accept uploads can still take.
    public let freeBytes: UInt64
    /// Negative if the data shrinks, and `nil` in the first hour.
    public var growthBytesPerDay: Int64?
    /// When it is full at that rate, or `nil` if that is more than ten years away.
    public var daysLeft: UInt64?
    /// What they can take over time, if the same share of new data is erasure-coded.
    public var freeBytesOnceCoded: UInt64? = nil
}

extension UsableCapacity {
    private static let maxDaysLeft: UInt64 = 3_650

    init?(_ status: ClusterStatus) {
        let stores = status.stores.compactMap { $0.report?.store }
        guard let replicas = status.replicaCount, !stores.isEmpty else { return nil }
        let (open, repairs) = (status.openStores, status.repairs)
        func free(copies: Int) -> UInt64 {
            ZoneSpace(open, copies: copies) { UInt128($0.report?.store?.usableBytes ?? 0) }.maxBytes
        }
        var used = stores.reduce(UInt128(0)) { $0 + UInt128($1.usedBytes) }
        // Fragments aren't whole copies, so they can't be divided by `copies`. They are taken out
        // here, and the size of their chunks is added back as `bytesCoded`.
        used -= min(used, UInt128(repairs.codedDiskBytes))
        let copies = max(1, min(replicas, stores.count { $0.usedBytes > 0 }))
        self.init(
            usedBytes: UInt64(clamping: used / UInt128(copies) + UInt128(repairs.bytesCoded)),
            freeBytes: free(copies: max(status.copies ?? 1, min(replicas, open.count))))
        if let coding = status.coding, coding.obstacle == nil, repairs.bytesCoded > 0 {
            let share = Double(repairs.bytesCoded) / Double(self.usedBytes)
            let coded = Double(free(copies: coding.fragmentCount)) * Double(coding.dataCount)
            // A new byte uses up `share / coded` of the space as fragments, and `(1 - share) /
            // freeBytes` as copies. The reciprocal of the sum is how many bytes fit.
            let mixed: Double = 1 / (share / coded + (1 - share) / Double(self.freeBytes))
            if mixed > Double(self.freeBytes) {
                self.freeBytesOnceCoded = UInt64(exactly: mixed.rounded())
            }
        }
        // The history of a former monitor no longer advances.
        let monitors = status.groups.first?.voters ?? []
        self.growthBytesPerDay =
            status.nodes.filter { $0.isResponding && monitors.contains($0.id) }
            .compactMap { $0.report?.growth }.max { $0.observedSeconds < $1.observedSeconds }?
            .bytesPerDay
        guard let growth = self.growthBytesPerDay, growth > 0 else { return }
        let days = (self.freeBytesOnceCoded ?? self.freeBytes) / growth.magnitude
        self.daysLeft = days <= Self.maxDaysLeft ? days : nil
    }
}

/// How much data fits on some stores. A sum would overstate it, because the copies of a chunk need
/// different nodes, and as many zones as possible.
struct ZoneSpace {
    private let zones: [String: [UInt128]]
    private let copies: Int
    /// How many copies the zones can hold if each takes at most 1, 2, and so on.
    private let maxCopies: [Int]

    init(_ stores: [ClusterStatus.Member], copies: Int, bytes: (ClusterStatus.Member) -> UInt128) {
        self.zones = Dictionary(grouping: stores, by: \.zone).mapValues { $0.map(bytes) }
        self.copies = copies
        let sizes = self.zones.values.map(\.count)
        self.maxCopies = (1...max(1, copies)).map { limit in sizes.reduce(0) { $0 + min($1, limit) }
        }
    }

    /// Returns the layout's limit on copies per zone, after a zone of some size has lost a store.
    private func zoneLimit(shrinking size: Int = .max) -> Int {
        (1..<self.maxCopies.count).first { (limit: Int) in
            self.maxCopies[limit - 1] - (size <= limit ? 1 : 0) >= self.copies
        } ?? self.maxCopies.count
    }

    /// Returns whether there is space for all copies of this much data.
    ///
    /// A store holds at most one copy of each chunk, so its space beyond `bytes` is of no use. For
    /// example, stores with 1, 1 and 10 TB fit three copies of 1 TB, not of 4 TB.
    func fits(_ bytes: UInt64) -> Bool {
        let size = UInt128(bytes)
        let zoneLimit = size * UInt128(self.zoneLimit())
        var placed: UInt128 = 0
        for zone in self.zones.values {
            placed += min(zoneLimit, zone.reduce(0) { $0 + min($1, size) })
        }
        return placed >= size * UInt128(self.copies)
    }

    /// Returns a function that says in constant time whether `bytes` fit without one of the stores.
    func fitsWithoutOne(_ bytes: UInt64) -> (_ zone: String, _ storeBytes: UInt128) -> Bool {
        let size = UInt128(bytes)
        let sums = self.zones.mapValues { zone in zone.reduce(UInt128(0)) { $0 + min($1, size) } }
        let limits = (0...self.maxCopies.count).map { size * UInt128($0) }
        let totals = limits.map { limit in sums.values.reduce(UInt128(0)) { $0 + min($1, limit) } }
        return { zone, storeBytes in
            let limit = self.zoneLimit(shrinking: self.zones[zone]?.count ?? .max)
            let sum = sums[zone] ?? 0
            let others: UInt128 = totals[limit] - min(limits[limit], sum)
            let own: UInt128 = min(limits[limit], sum - min(storeBytes, size))
            return others + own >= size * UInt128(self.copies)
        }
    }

    /// The most that fits, by binary search.
    var maxBytes: UInt64 {
        var bytes: UInt64 = 0
        for bit in (0..<62).reversed() where self.fits(bytes | 1 << bit) { bytes |= 1 << bit }
        return bytes
    }
}
