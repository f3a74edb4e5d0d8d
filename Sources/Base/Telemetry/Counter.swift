import Synchronization

/// A metric that only increases.
public final class Counter: Sendable {
    private let count = Atomic<UInt64>(0)
    public init() {}
    public func add(_ amount: UInt64 = 1) { self.count.wrappingAdd(amount, ordering: .relaxed) }
    public var value: UInt64 { self.count.load(ordering: .relaxed) }
}
