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
    func finish(_ outcome: Outcome) {
        if case .failure = outcome { self.cache.forget(self.key, ObjectIdentifier(self)) }
        let waiters = self.state.withLock { state in
            state.outcome = outcome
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

    private let state = Mutex<(loads: Loads, timer: SpawnedTask?)>(([], nil))

    deinit { self.take() }

    func load(endingAt end: UInt64?) -> BlockLoad? {
        self.state.withLock { state in state.loads.first { $0.end == end }?.load }
    }

    @discardableResult
    func take() -> Loads {
        let (loads, timer) = self.state.withLock { exchange(&$0, with: ([], nil)) }
        timer?.cancel()
        return loads
    }

    func keep(_ loads: Loads, of blocks: BlockReader, on loop: any EventLoop) {
        guard !loads.isEmpty else { return }
        let limit = loop.now + Self.maxHold
        let timer = loop.spawn { [weak self] in
            repeat {
                do { try await loop.sleep(for: ReadAhead.slowPart) } catch { return }
            } while loop.now < limit && !blocks.isLowOnMemory
            if !Task.isCancelled { self?.take() }
        }
        self.state.withLock { $0 = (loads, timer) }
    }
}
