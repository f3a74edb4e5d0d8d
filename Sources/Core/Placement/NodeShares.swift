internal import Primitives

/// Computes how many partitions each node should store: in proportion to its weight, as far as the
/// zone constraint allows.
enum NodeShares {
    /// Returns the lowest limit on a partition's homes per zone that zones of these sizes can meet.
    static func zoneLimit(sizes: [Int], replicaCount: Int) -> Int {
        (1..<replicaCount).first { limit in sizes.reduce(0) { $0 + min($1, limit) } >= replicaCount
        }
            ?? replicaCount
    }

    /// Splits `replicaCount * length` copies among the zones, and each zone's copies among its
    /// nodes.
    ///
    /// No node gets more than `length`, and no zone more than `zoneLimit` times that.
    static func split(
        over zones: [[NodeDescriptor]], replicaCount: Int, length: Int
    ) -> [[Int]] {
        let limit = Self.zoneLimit(sizes: zones.map(\.count), replicaCount: replicaCount)
        let zoneShares = Self.apportion(
            replicaCount * length,
            weights: zones.map { $0.reduce(0) { $0 + Int($1.weight) } },
            limits: zones.map { min(limit, $0.count) * length })
        return zip(zones, zoneShares).map { zone, share in
            Self.apportion(
                share, weights: zone.map { Int($0.weight) }, limits: zone.map { _ in length })
        }
    }

    /// Splits `total` in proportion to the weights and within the limits, which must allow `total`.
    /// Rounding uses the largest remainder method.
    static func apportion(_ total: Int, weights: [Int], limits: [Int]) -> [Int] {
        var shares = [Int](repeating: 0, count: weights.count)
        var free = Array(weights.indices)
        var remaining = total
        // Clamp the shares that exceed their limits, and divide the rest among the others.
        while true {
            let weight = free.reduce(0) { $0 + weights[$1] }
            let over = free.filter { remaining * weights[$0] > limits[$0] * weight }
            if over.isEmpty { break }
            for index in over {
                shares[index] = limits[index]
                remaining -= limits[index]
            }
            free.removeAll(where: Set(over).contains)
        }
        let weight = free.reduce(0) { $0 + weights[$1] }
        for index in free { shares[index] = remaining * weights[index] / weight }
        let leftOver = remaining - free.reduce(0) { $0 + shares[$1] }
        let byFraction = free.sorted {
            let (a, b) = (remaining * weights[$0] % weight, remaining * weights[$1] % weight)
            return a == b ? $0 < $1 : a > b
        }
        for index in byFraction.prefix(leftOver) { shares[index] += 1 }
        return shares
    }

    /// Returns the number of partitions that each active node should store.
    static func shares(
        of active: [NodeDescriptor], replicaCount: Int, partitionCount: Int
    ) -> [NodeID: Int] {
        let members = Dictionary(grouping: active.sorted { $0.id < $1.id }, by: \.zone)
        let zones = members.sorted { $0.key < $1.key }.map(\.value)
        let shares = Self.split(over: zones, replicaCount: replicaCount, length: partitionCount)
        var result: [NodeID: Int] = [:]
        for (zone, zoneShares) in zip(zones, shares) {
            for (node, share) in zip(zone, zoneShares) { result[node.id] = share }
        }
        return result
    }
}
