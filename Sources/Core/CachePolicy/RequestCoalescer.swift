import Primitives

/// Coalesces waiters into rounds, with one request in flight at a time. Each waiter gets the result
/// of a request that started after it joined.
///
/// A waiter can't use a request that is already in flight, since its result may be stale. It shares
/// the next one with all others that join meanwhile, so it waits for at most two requests.
public struct RequestCoalescer<Waiter: Sendable>: Sendable {
    /// Whether a caller is running rounds. It continues until no waiter is left.
    private var isRunning = false
    /// The waiters of the request in flight.
    private var served: [Waiter] = []
    private var waiting: [Waiter] = []

    public init() {}

    /// Adds a waiter.
    ///
    /// - Returns: Whether the caller must start running rounds, because no other caller is.
    public mutating func join(_ waiter: Waiter) -> Bool {
        self.waiting.append(waiter)
        defer { self.isRunning = true }
        return !self.isRunning
    }

    /// Starts the next round.
    ///
    /// - Returns: `false` if no waiter is left, in which case the caller stops.
    public mutating func begin() -> Bool {
        invariant(self.isRunning && self.served.isEmpty, "only one request may be in flight")
        swap(&self.served, &self.waiting)
        self.isRunning = !self.served.isEmpty
        return self.isRunning
    }

    /// Ends the current round, whether its request succeeded or failed.
    ///
    /// - Returns: The waiters to resume with the result.
    public mutating func end() -> [Waiter] {
        defer { self.served = [] }
        return self.served
    }
}
