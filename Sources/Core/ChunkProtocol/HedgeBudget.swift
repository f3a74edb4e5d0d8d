/// A token bucket that limits hedged requests to 5% of all requests.
///
/// If every store is slow at once, the cause is load, and duplicate requests would make it worse
/// (Dean and Barroso, "The Tail at Scale", 2013). Retries of failed or overdue requests don't use
/// this budget.
public struct HedgeBudget: Equatable, Sendable {
    /// The number of hedges earned per hundred requests.
    public static let percent = 5
    /// The maximum burst, so that an idle period can't fund a storm of hedges.
    public static let maxSaved = 10

    /// The balance, in hundredths of a hedge.
    private var credit = Self.maxSaved * 100

    public init() {}

    public mutating func requestBegan() {
        self.credit = min(self.credit + Self.percent, Self.maxSaved * 100)
    }

    /// Spends one hedge. Returns `false` if the budget is exhausted.
    public mutating func takeHedge() -> Bool {
        guard self.credit >= 100 else { return false }
        self.credit -= 100
        return true
    }
}
