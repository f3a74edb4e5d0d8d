import Primitives
import Wire

/// What one tenant has used recently, at one node or in the whole cluster.
@Wire public struct TenantUsage: WireMessage, Codable, Equatable {
    @Limit(256) public let name: String
    public var requests: UInt64 = 0
    /// The bytes of request and response bodies.
    public var bytes: UInt64 = 0
    /// The cost of commands, queries and searches, in rows of metadata.
    public var rows: UInt64 = 0
    /// The longest wait in a queue. A sum would say nothing: one upload of 3 s queues thousands of
    /// commands at once, whose waits add up to 35 s.
    public var waitMilliseconds: UInt64 = 0
    /// How often work was refused for overload.
    public var refusals: UInt64 = 0

    private static var measures: [WritableKeyPath<Self, UInt64>] {
        [\.requests, \.bytes, \.rows, \.waitMilliseconds, \.refusals]
    }

    /// Combines the entries of each tenant, and returns the heaviest tenants first. A tenant's
    /// weight is the sum of its shares of all measures.
    public static func heaviest(_ count: Int, of entries: some Sequence<Self>) -> [Self] {
        let measures = Self.measures
        var total = Self(name: "")
        var sums: [String: Self] = [:]
        for entry in entries {
            for measure in measures {
                let amount = entry[keyPath: measure]
                sums[entry.name, default: Self(name: entry.name)].add(amount, to: measure)
                total.add(amount, to: measure)
            }
        }
        let weighted = sums.values.map { usage in
            let shares = measures.map {
                Double(usage[keyPath: $0]) / Double(max(total[keyPath: $0], 1))
            }
            return (usage: usage, weight: shares.reduce(0, +))
        }
        return weighted.sorted { ($1.weight, $0.usage.name) < ($0.weight, $1.usage.name) }
            .prefix(count).map(\.usage)
    }

    private mutating func add(_ amount: UInt64, to measure: WritableKeyPath<Self, UInt64>) {
        let old = self[keyPath: measure]
        let isWait = measure == \Self.waitMilliseconds
        self[keyPath: measure] = isWait ? Swift.max(old, amount) : old &+ amount
    }
}
