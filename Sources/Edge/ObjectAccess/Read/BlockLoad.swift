import CachePolicy
import IORuntime
import Primitives
import Synchronization

/// Frames of one block that readers want. However many share it, it is fetched once and charged
/// once. When the last reference goes, the fetch is cancelled and the memory is released.
final class BlockLoad: Sendable {
    typealias Outcome = Result<CachedBlock, any Error>

    struct Key: Hashable {
        let block: BlockKey
        let frames: Range<Int>
    }

    private struct State {
        var ticket: FairBudget.Ticket?
        var loan: (budget: FairBudget, ticket: FairBudget.Ticket)?
        var starter: UInt64?
        var task: SpawnedTask?
        var outcome: Outcome?
        var isImmediate = false
        var waiters: [OneShot<Outcome>] = []
    }

    let key: Key
    let turn = SharedTurn()
    private let cache: BlockCache
    private let state = Mutex(State())

    init(_ key: Key, in cache: BlockCache) { (self.key, self.cache) = (key, cache) }

    deinit {
        self.cache.forget(self.key, ObjectIdentifier(self))
        let (task, ticket, loan) = self.state.withLock { ($0.task, $0.ticket, $0.loan) }
        task?.cancel()
        if let loan { loan.budget.release(loan.ticket) }
        if let ticket { self.cache.budget.release(ticket) }
    }

    var hasStarted: Bool { self.state.withLock { $0.ticket != nil } }
    /// The reader whose source is used.
    var starter: UInt64? { self.state.withLock { $0.starter } }
    var outcome: Outcome? { self.state.withLock { $0.outcome } }
    /// Whether the source had the frames without waiting.
    var isImmediate: Bool { self.state.withLock { $0.isImmediate } }

    /// Takes over a ticket and calls `fetch`, unless another reader was first.
    func start(_ ticket: FairBudget.Ticket, by reader: UInt64, _ fetch: () -> SpawnedTask?) {
        let isFirst = self.state.withLock { state in
            if state.ticket == nil { (state.ticket, state.starter) = (ticket, reader) }
            return state.ticket == ticket
        }
        guard isFirst else { return self.cache.budget.release(ticket) }
        let task = fetch()
        self.state.withLock { $0.task = task }
    }

    /// Counts the load as lent for the rest of its life, or returns `false` if too much is.
    func lend(_ sizeBytes: Int, from loans: FairBudget) -> Bool {
        self.state.withLock { state in
            if state.loan == nil { state.loan = loans.takeNow(sizeBytes).map { (loans, $0) } }
            return state.loan != nil
        }
    }

    /// An error goes to all waiters at once. If each retried in turn, the last would wait through
    /// all the others' timeouts.
    func finish(_ outcome: Outcome, isImmediate: Bool = false) {
        if case .failure = outcome { self.cache.forget(self.key, ObjectIdentifier(self)) }
        let waiters = self.state.withLock { state in
            state.outcome = outcome
            state.isImmediate = isImmediate
            return exchange(&state.waiters, with: [])
        }
        for waiter in waiters { waiter.send(outcome) }
    }

    func addWaiter() -> OneShot<Outcome> {
        let waiter = OneShot<Outcome>()
        self.state.withLock { state in
            guard let outcome = state.outcome else { return state.waiters.append(waiter) }
            waiter.send(outcome)
        }
        return waiter
    }
}

/// The loads that a reader keeps while it is not running. They are dropped if its client is slow.
final class HeldLoads: Sendable {
    /// Loads, by the offset in the object at which they end.
    typealias Loads = [(end: UInt64, load: BlockLoad)]

    /// How long a client may take for a part while there is plenty of memory.
    private static let maxHold = Duration.seconds(10)

    private struct State {
        var loads: Loads = []
        var since = Instant(nanoseconds: 0)
        /// One timer serves many parts. It ends when it finds or leaves no loads.
        var timer: SpawnedTask?
    }

    private let state = Mutex(State())

    deinit { self.state.withLock { $0.timer }?.cancel() }

    func load(endingAt end: UInt64?) -> BlockLoad? {
        self.state.withLock { state in state.loads.first { $0.end == end }?.load }
    }

    @discardableResult
    func take() -> Loads { self.state.withLock { exchange(&$0.loads, with: []) } }

    /// Keeps loads, after the previous ones were taken.
    func keep(_ loads: Loads, of blocks: BlockReader, on loop: any EventLoop) {
        guard !loads.isEmpty else { return }
        let now = loop.now
        let needsTimer = self.state.withLock { state -> Bool in
            state.loads = loads
            state.since = now
            return state.timer == nil
        }
        guard needsTimer else { return }
        let timer = loop.spawn { [weak self] in
            var wait: Duration? = ReadAhead.slowPart
            while let span = wait {
                do { try await loop.sleep(for: span) } catch { return }
                wait = self?.expire(at: loop.now, isLowOnMemory: blocks.isLowOnMemory)
            }
        }
        self.state.withLock { if !$0.loads.isEmpty { $0.timer = timer } }
    }

    /// Returns the time until the next check, or drops the loads and returns `nil`.
    private func expire(at now: Instant, isLowOnMemory: Bool) -> Duration? {
        // The loads are released outside the lock.
        let (wait, _) = self.state.withLock { state -> (Duration?, Loads) in
            let (age, period) = (now - state.since, ReadAhead.slowPart)
            if !state.loads.isEmpty, age < (isLowOnMemory ? period : Self.maxHold) {
                return (age < period ? period - age : period, [])
            }
            return (nil, exchange(&state, with: State()).loads)
        }
        return wait
    }
}
