import Synchronization

/// A metric that can go up and down, such as a queue length.
package final class Gauge: Sendable {
    private let level = Atomic<Int64>(0)
    /// The number of decimals in the exposed fixed-point value.
    let decimals: Int
    package init(decimals: Int = 0) { self.decimals = decimals }
    package func set(_ value: Int64) { self.level.store(value, ordering: .relaxed) }
    package func add(_ amount: Int64) { self.level.wrappingAdd(amount, ordering: .relaxed) }
    package var value: Int64 { self.level.load(ordering: .relaxed) }
}
