import CachePolicy
import IORuntime
import Primitives
import Synchronization

/// Frames of one slice that readers want. However many share it, it is fetched once and charged
/// once.
///
/// When 100 clients ask for the same file, 100 fetches would waste the stores' time and the node's
/// read memory. But no single reader can own a shared fetch, since its client may leave first. So
/// the load owns the fetch, the bytes and their *permit*, which is their share of the read memory.
/// Readers keep the load alive. `SliceCache`, in which they find it, and the fetching task refer to
/// it only weakly.
///
/// Invariants:
///
/// - A load starts at most once, and only with a permit. Before that it costs no read memory.
/// - Every permit that `start` receives is released once: immediately if the load has one already,
///   or else when the last reference goes. There is no other cleanup to forget.
/// - Every waiter gets the outcome, whether it arrives before or after `finish`.
/// - A load that has failed can't be found again, so later readers make a new attempt.
///
/// For example, ada and ben want slice 3 of a chunk while memory is short. They find the same load,
/// and each queues for 1 MiB. Ben is served first, and `start` begins the fetch. Ada's permit
/// arrives next, and `start` releases it. Ben disconnects, but ada's reference keeps the fetch
/// going, and `finish` wakes her. When she moves on to slice 4, `deinit` releases the 1 MiB. Had
/// she left too, it would also have cancelled the fetch.
final class SliceLoad: Sendable {
    typealias Outcome = Result<CachedSlice, any Error>

    struct Key: Hashable {
        let slice: SliceKey
        let frames: Range<Int>
    }

    private struct State {
        /// The read memory for the bytes. The load has started once this is set.
        var permit: FairBudget.Permit?
        /// A second charge for the same bytes, against the limit on loans. See `lend`.
        var loan: (budget: FairBudget, permit: FairBudget.Permit)?
        var starter: UInt64?
        var task: SpawnedTask?
        var outcome: Outcome?
        var isImmediate = false
        var waiters: [OneShot<Outcome>] = []
    }

    let key: Key
    /// The tenants that wait for this load. If the fetch must queue, it does so for each of them
    /// and takes the first turn, so that ada doesn't wait behind ben's backlog.
    let turn = SharedTurn()
    private let cache: SliceCache
    private let state = Mutex(State())

    init(_ key: Key, in cache: SliceCache) { (self.key, self.cache) = (key, cache) }

    deinit {
        self.cache.forget(self.key, ObjectIdentifier(self))
        // `forget` compares identities, because a newer load may have this key by now. Nobody waits
        // for the fetch any more, and a permit that isn't released here is lost until a restart.
        let (task, permit, loan) = self.state.withLock { ($0.task, $0.permit, $0.loan) }
        task?.cancel()
        if let loan { loan.budget.release(loan.permit) }
        if let permit { self.cache.budget.release(permit) }
    }

    var hasStarted: Bool { self.state.withLock { $0.permit != nil } }
    /// The reader whose source, and so whose access, the fetch uses. The other readers retry if
    /// that access is denied.
    var starter: UInt64? { self.state.withLock { $0.starter } }
    var outcome: Outcome? { self.state.withLock { $0.outcome } }
    /// Whether the source had the frames without waiting.
    var isImmediate: Bool { self.state.withLock { $0.isImmediate } }

    /// Takes over a permit and calls `fetch`, unless another reader was first.
    func start(_ permit: FairBudget.Permit, by reader: UInt64, _ fetch: () -> SpawnedTask?) {
        let isFirst = self.state.withLock { state in
            if state.permit == nil { (state.permit, state.starter) = (permit, reader) }
            return state.permit == permit
        }
        guard isFirst else { return self.cache.budget.release(permit) }
        // Outside the lock, because `fetch` calls `finish` at once if the frames are at hand.
        let task = fetch()
        self.state.withLock { $0.task = task }
    }

    /// Counts the load as lent for the rest of its life, or returns `false` if too much is.
    ///
    /// Bytes are *lent* when a reader's caller has them and may keep them for any time. Unlike
    /// `HeldLoads`, they can't be taken back, so `loans` limits how much slow clients can tie up.
    /// Several borrowers share one loan, as they share the bytes.
    func lend(_ sizeBytes: Int, from loans: FairBudget) -> Bool {
        self.state.withLock { state in
            if state.loan == nil { state.loan = loans.takeNow(sizeBytes).map { (loans, $0) } }
            return state.loan != nil
        }
    }

    /// Records the outcome, and wakes the waiters.
    ///
    /// An error goes to all waiters at once. If each retried in turn, the last would wait through
    /// all the others' timeouts.
    func finish(_ outcome: Outcome, isImmediate: Bool = false) {
        // Forget it before waking anyone, or a reader that retries would find the same error.
        if case .failure = outcome { self.cache.forget(self.key, ObjectIdentifier(self)) }
        let waiters = self.state.withLock { state in
            state.outcome = outcome
            state.isImmediate = isImmediate
            return exchange(&state.waiters, with: [])
        }
        for waiter in waiters { waiter.send(outcome) }
    }

    /// Returns a signal for the outcome. One lock covers the test and the append, or `finish` could
    /// run between them and never wake this waiter.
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
///
/// A reader that waits for its client runs no code, so it can't release anything itself. It leaves
/// its loads here with `keep`, and gets back what is left with `take`. In between, a timer drops
/// them after 10 s, or after 250 ms (`ReadAhead.slowSlice`) if memory is low. That loses no data:
/// the reader fetches the bytes again.
final class HeldLoads: Sendable {
    /// Loads, by the offset in the object at which they end.
    typealias Loads = [(end: UInt64, load: SliceLoad)]

    /// How long a client may take for a slice while there is plenty of memory.
    private static let maxHold = Duration.seconds(10)

    private struct State {
        var loads: Loads = []
        var since = Instant(nanoseconds: 0)
        /// One timer serves many slices. It ends when it finds or leaves no loads.
        var timer: (any LoopTimer)?
    }

    private let state = Mutex(State())

    deinit { self.state.withLock { $0.timer }?.cancel() }

    func load(endingAt end: UInt64?) -> SliceLoad? {
        self.state.withLock { state in state.loads.first { $0.end == end }?.load }
    }

    @discardableResult
    func take() -> Loads { self.state.withLock { exchange(&$0.loads, with: []) } }

    /// Keeps loads, after the previous ones were taken.
    func keep(_ loads: Loads, of slices: SliceReader, on loop: any EventLoop) {
        guard !loads.isEmpty else { return }
        let now = loop.now
        let needsTimer = self.state.withLock { state -> Bool in
            state.loads = loads
            state.since = now
            return state.timer == nil
        }
        guard needsTimer else { return }
        // The reference is weak, so that a reader that ends releases its loads at once.
        let timer = loop.startTimer(at: now + ReadAhead.slowSlice) { [weak self] in
            let now = loop.now
            return self?.expire(at: now, isLowOnMemory: slices.isLowOnMemory).map { now + $0 }
        }
        // The timer may have ended already. Recording it then would keep the next call from
        // starting one, and that call's loads would never expire.
        self.state.withLock { if !$0.loads.isEmpty { $0.timer = timer } }
    }

    /// Returns the time until the next check, or drops the loads and returns `nil`.
    private func expire(at now: Instant, isLowOnMemory: Bool) -> Duration? {
        // The loads are returned so that they are released outside the lock: their deinitializers
        // take the locks of the cache and the budgets.
        let (wait, _) = self.state.withLock { state -> (Duration?, Loads) in
            let (age, period) = (now - state.since, ReadAhead.slowSlice)
            if !state.loads.isEmpty, age < (isLowOnMemory ? period : Self.maxHold) {
                return (age < period ? period - age : period, [])
            }
            return (nil, exchange(&state, with: State()).loads)
        }
        return wait
    }
}
