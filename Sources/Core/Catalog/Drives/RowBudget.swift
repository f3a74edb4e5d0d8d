import Primitives
import Wire

/// A leaky bucket for rows that expire. It drains within their lifetime, so that no more than twice
/// its capacity ever exist, and none has to be evicted.
@Wire public struct RowBudget: WireMessage, Equatable {
    /// The rows taken that haven't drained yet.
    private var used: UInt64 = 0
    /// The time up to which `used` has been drained.
    private var drained = Timestamp(milliseconds: 0)

    public init() {}

    /// Uses up `count` rows, or returns `false` if fewer than `reserve` would be left.
    mutating func take(
        _ count: UInt64, of capacity: UInt64, leaving reserve: UInt64 = 0, at now: Timestamp
    ) -> Bool {
        let elapsed = (now - self.drained) / CatalogLimits.itemTombstoneLifetime
        let regained = UInt64(Double(capacity) * min(max(elapsed, 0), 1))
        // `regained` is rounded down. If every call moved `drained`, frequent calls would never
        // regain a row. If log time has gone back, draining continues from the new time.
        if regained > 0 || elapsed < 0 { self.drained = now }
        // The quota may have been lowered.
        self.used = max(min(self.used, capacity), regained) - regained
        guard count + reserve <= capacity - self.used else { return false }
        self.used += count
        return true
    }
}

/// A drive's `RowBudget`. While it is used up, each sender still gets a daily ration, so that
/// nobody can stop the others.
@Wire struct RationedBudget: WireMessage, Equatable {
    private static let maxSenders = 128

    private var common = RowBudget()
    private var day: Int64 = 0
    /// The rows that each sender has taken from their ration on `day`.
    @Limit(Self.maxSenders) private var taken: [UInt64: UInt64] = [:]

    init() {}

    /// Uses up a row, or returns `false`. A ration is a thousandth of the capacity.
    mutating func take(
        of capacity: UInt64, leaving reserve: UInt64, minRation: UInt64, at now: Timestamp,
        for sender: @autoclosure () -> UInt64
    ) -> Bool {
        let today = now.milliseconds / 86_400_000
        if today != self.day { (self.day, self.taken) = (today, [:]) }
        if self.common.take(1, of: capacity, leaving: reserve, at: now) { return true }
        let sender = sender()
        let count = self.taken[sender] ?? 0
        guard count < max(capacity / 1_000, minRation),
            count > 0 || self.taken.count < Self.maxSenders
        else { return false }
        self.taken[sender] = count + 1
        return true
    }
}
