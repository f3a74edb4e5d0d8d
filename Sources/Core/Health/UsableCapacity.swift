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
}

extension UsableCapacity {
    private static let maxDaysLeft: UInt64 = 3_650

    init?(_ status: ClusterStatus) {
        let stores = status.stores.compactMap { $0.report?.store }
        guard let replicas = status.replicaCount, !stores.isEmpty else { return nil }
        let open = status.stores.filter { $0.isResponding && !$0.isDraining && $0.hasOnlineDisk }
        let space = ZoneSpace(open, copies: max(status.copies ?? 1, min(replicas, open.count))) {
            UInt128($0.report?.store?.usableBytes ?? 0)
        }
        let used = stores.reduce(UInt128(0)) { $0 + UInt128($1.usedBytes) }
        let copies = max(1, min(replicas, stores.count { $0.usedBytes > 0 }))
        self.init(usedBytes: UInt64(clamping: used / UInt128(copies)), freeBytes: space.maxBytes)
        self.growthBytesPerDay =
            status.nodes.filter { $0.isResponding && $0.roles.contains("meta") }
            .compactMap { $0.report?.growth }.max { $0.observedSeconds < $1.observedSeconds }?
            .bytesPerDay
        guard let growth = self.growthBytesPerDay, growth > 0 else { return }
        let days = self.freeBytes / growth.magnitude
        self.daysLeft = days <= Self.maxDaysLeft ? days : nil
    }
}

/// How much data fits on some stores. A sum would overstate it, because the copies of a chunk need
/// different nodes, and as many zones as possible.
struct ZoneSpace {
    private let zones: [[UInt128]]
    private let copies: Int

    init(_ stores: [ClusterStatus.Member], copies: Int, bytes: (ClusterStatus.Member) -> UInt128) {
        self.zones = Dictionary(grouping: stores, by: \.zone).values.map { $0.map(bytes) }
        self.copies = copies
    }

    func fits(_ bytes: UInt64) -> Bool {
        let size = UInt128(bytes)
        let zoneLimit = size * UInt128(max(1, self.copies - self.zones.count + 1))
        var placed: UInt128 = 0
        for zone in self.zones { placed += min(zoneLimit, zone.reduce(0) { $0 + min($1, size) }) }
        return placed >= size * UInt128(self.copies)
    }

    /// The most that fits, by binary search.
    var maxBytes: UInt64 {
        var bytes: UInt64 = 0
        for bit in (0..<62).reversed() where self.fits(bytes | 1 << bit) { bytes |= 1 << bit }
        return bytes
    }
}
