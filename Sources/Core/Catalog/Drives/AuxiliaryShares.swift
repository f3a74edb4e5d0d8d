import Primitives
import Wire

/// What others than the owner hold of a drive's `auxiliaryItems`. Each such row records its
/// *payer*, who gets the refund whoever deletes it. See `ItemQuota.payer`.
@Wire struct AuxiliaryShares: WireMessage, Equatable {
    /// Beyond this many, the payer who holds least is forgotten.
    private static let maxPayers = 32

    @Limit(Self.maxPayers) private var held: [UInt64: UInt64] = [:]

    init() {}

    mutating func add(_ items: Int64, paidBy payer: UInt64) {
        let sum = (self.held.removeValue(forKey: payer) ?? 0).adding(items)
        guard sum > 0 else { return }
        if self.held.count == Self.maxPayers,
            let least = self.held.min(by: { ($0.value, $0.key) < ($1.value, $1.key) })
        {
            self.held[least.key] = nil
        }
        self.held[payer] = sum
    }

    /// Returns the weight that counts against a payer. Their own counts twice, so they get half of
    /// what the others leave. Nobody's counts against others beyond `maxShare`, which the last
    /// parts of files can exceed.
    func load(on payer: UInt64?, of total: UInt64, maxShare: UInt64) -> UInt64 {
        self.held.values.reduce(total) { $0 - min($0, max($1, maxShare) - maxShare) }
            .adding(Int64(clamping: payer.flatMap { self.held[$0] } ?? 0))
    }
}
