import Synchronization

/// A metric that can go up and down, such as a queue length.
public final class Gauge: Sendable {
    private let level = Atomic<Int64>(0)
    /// The number of decimals in the exposed fixed-point value.
    let decimals: Int
    public init(decimals: Int = 0) { self.decimals = decimals }
    public func set(_ value: Int64) { self.level.store(value, ordering: .relaxed) }
    public var value: Int64 { self.level.load(ordering: .relaxed) }
}
