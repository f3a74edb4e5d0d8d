import Health

/// Formats the caches of edges and cache nodes, for `holdfast status` and `holdfast cache status`.
package struct CacheTable: Sendable {
    package let caches: [ClusterStatus.Cache]

    /// Merges the nodes' views. A node's own numbers are the most recent ones, and a cache node is
    /// up if any edge has heard from it.
    package init(_ statuses: [ClusterStatus]) {
        let views = statuses.flatMap { status in
            status.caches.map {
                (rank: $0.node == status.node ? 2 : $0.isUp ? 1 : 0, cache: $0)
            }
        }
        self.caches = Dictionary(grouping: views, by: \.cache.node).values
            .compactMap { $0.max { $0.rank < $1.rank }?.cache }.sorted { $0.node < $1.node }
    }

    package var isEmpty: Bool { self.caches.isEmpty }

    /// Whether the cluster has a cache node, or any edge has served a read.
    var isInUse: Bool { self.caches.contains { $0.role == "cache" || $0.hitPercent != nil } }

    /// The table, in which MEMORY and DISK are the bytes saved, and MISSED the bytes fetched.
    package var lines: [String] {
        let heads = ["CACHE", "ZONE", "STATE", "HITS", "MEMORY", "DISK", "MISSED", "DISK USED"]
        return TextTable.lines([heads] + self.caches.map(Self.row))
    }

    private static func row(_ cache: ClusterStatus.Cache) -> [String] {
        let used =
            TransferText.size(cache.diskUsedBytes) + " of "
            + TransferText.size(cache.diskLimitBytes)
        return [
            "\(cache.role) \(cache.node)", cache.zone, cache.isUp ? "up" : "DOWN",
            cache.hitPercent.map { "\($0)%" } ?? "-",
            TransferText.size(cache.memoryBytes), TransferText.size(cache.diskBytes),
            TransferText.size(cache.originBytes), cache.diskLimitBytes == 0 ? "-" : used,
        ].map { TransferText.printable($0) }
    }
}
