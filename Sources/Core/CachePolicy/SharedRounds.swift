import Primitives

/// Lets waiters share questions, so that one question at a time is under way. Each waiter gets the
/// answer to a question that was asked after it joined.
///
/// A waiter that joins while a question is under way can't use its answer, which may describe an
/// earlier time. It shares the next question with all others that join meanwhile. So no waiter
/// waits for more than two questions.
package struct SharedRounds<Waiter: Sendable>: Sendable {
    /// Whether a caller is asking. It asks again until no waiter is left.
    private var isAsking = false
    /// The waiters that will get the answer to the current question.
    private var served: [Waiter] = []
    private var waiting: [Waiter] = []

    package init() {}

    /// Adds a waiter.
    ///
    /// - Returns: whether the caller must begin to ask, because no other caller does.
    package mutating func join(_ waiter: Waiter) -> Bool {
        self.waiting.append(waiter)
        defer { self.isAsking = true }
        return !self.isAsking
    }

    /// Begins the next question.
    ///
    /// - Returns: false if no waiter is left. The caller then stops asking.
    package mutating func begin() -> Bool {
        invariant(self.isAsking && self.served.isEmpty, "one question is under way at a time")
        swap(&self.served, &self.waiting)
        self.isAsking = !self.served.isEmpty
        return self.isAsking
    }

    /// Ends the current question, whether it was answered or failed.
    ///
    /// - Returns: the waiters that must get the result.
    package mutating func end() -> [Waiter] {
        defer { self.served = [] }
        return self.served
    }
}
