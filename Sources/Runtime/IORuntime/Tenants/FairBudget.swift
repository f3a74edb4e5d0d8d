import Primitives
import Synchronization

/// Shares a limited amount of something, such as bytes of memory or running jobs, among tenants.
/// Callers demand an amount under a permit, and release the whole permit.
///
/// Demands are granted in full, in the order of a `FairQueue`. A granted permit can grow, but never
/// waits to grow, because permits that wait while they hold something could deadlock.
public final class FairBudget: Sendable {
    /// Identifies a demand. Permits are never reused.
    public typealias Permit = UInt64
    private typealias Verdict = @Sendable (_ isGranted: Bool) -> Void

    private struct State {
        var queue: FairQueue
        var held: [Permit: (tenant: Tenant, size: Int)] = [:]
        var waiting: [Permit: (demand: FairQueue.Demand, verdict: Verdict)] = [:]

        mutating func grantAtOnce(_ demand: FairQueue.Demand) -> Bool {
            guard self.queue.grantAtOnce(demand) else { return false }
            self.held[demand.permit, default: (demand.tenant, 0)].size += demand.size
            return true
        }
    }

    /// How often a waiting demand checks that somebody still wants it.
    private static let pollInterval: Duration = .milliseconds(250)

    let capacity: Int
    private let resource: SharedResource?
    private let lastPermit = Atomic<UInt64>(0)
    private let state: Mutex<State>

    /// - Parameters:
    ///   - resource: What the use is recorded as, or `nil` to record nothing.
    ///   - reserve: See `FairQueue`. At most `capacity + reserve` is held in all.
    ///   - maxWaiting: By default, only the callers bound the queue.
    public init(
        _ resource: SharedResource? = nil, capacity: Int, reserve: Int = 0, maxWaiting: Int = .max
    ) {
        (self.resource, self.capacity) = (resource, capacity)
        self.state = Mutex(
            State(queue: FairQueue(capacity: capacity, reserve: reserve, maxWaiting: maxWaiting)))
    }

    public var held: Int { self.state.withLock { $0.queue.held } }

    /// Whether any demand is waiting. Holders should then release what they don't need.
    public var hasWaiters: Bool { self.state.withLock { !$0.waiting.isEmpty } }

    /// Like `hasWaiters`, but also while the reserve is in use.
    public var isContended: Bool { self.state.withLock { $0.queue.isContended } }

    /// Returns whether other tenants are waiting because this one holds too much.
    public func isOverShare(_ tenant: Tenant) -> Bool {
        self.state.withLock { $0.queue.isOverShare(tenant) }
    }

    /// Returns whether a tenant's stalled holders should be evicted. See `FairQueue.blocks`.
    public func blocks(_ tenant: Tenant, includingItself: Bool = false) -> Bool {
        self.state.withLock { $0.queue.blocks(tenant, includingItself: includingItself) }
    }

    func isCrowded(by tenant: Tenant) -> Bool {
        self.state.withLock { $0.queue.isCrowded(by: tenant) }
    }

    func held(by tenant: Tenant) -> Int { self.state.withLock { $0.queue.held(by: tenant) } }

    func setRationed(_ isRationed: Bool) { self.update { $0.queue.isRationed = isRationed } }

    public func newPermit() -> Permit {
        self.lastPermit.wrappingAdd(1, ordering: .relaxed).newValue
    }

    /// Takes an amount for a tenant, or returns `nil` if it would have to wait.
    ///
    /// - Parameter cost: What the tenant is charged. By default, the size.
    public func takeNow(
        _ size: Int, cost: Int? = nil, for context: TenantContext = .current
    ) -> Permit? {
        let demand = FairQueue.Demand(
            permit: self.newPermit(), tenant: context.tenant, size: size, cost: cost ?? size)
        guard self.state.withLock({ $0.grantAtOnce(demand) }) else { return nil }
        self.record(.used(cost: demand.cost), in: context)
        return demand.permit
    }

    /// Waits for a tenant's turn, and takes an amount.
    ///
    /// - Parameter loop: The caller's loop.
    /// - Returns: `nil` at the deadline, on cancellation, if the work is abandoned, or if the queue
    ///   overflows and this tenant has most of it.
    public func take(
        _ size: Int, cost: Int? = nil, for context: TenantContext = .current,
        on loop: any EventLoop, by deadline: Instant
    ) async -> Permit? {
        if let permit = self.takeNow(size, cost: cost, for: context) { return permit }
        let demand = FairQueue.Demand(
            permit: self.newPermit(), tenant: context.tenant, size: size, cost: cost ?? size)
        let (verdict, began) = (OneShot<Bool>(), loop.now)
        self.enqueue(demand) { verdict.send($0) }
        let isGranted = await verdict.receive(
            on: loop, by: deadline, checkingEvery: Self.pollInterval, unless: context.isAbandoned)
        self.record(.waited(loop.now - began), in: context)
        if isGranted == true, !context.isAbandoned() {
            self.record(.used(cost: demand.cost), in: context)
            return demand.permit
        }
        if !Task.isCancelled, !context.isAbandoned() { self.record(.refused, in: context) }
        // The demand may have been granted just after the deadline.
        self.release(demand.permit)
        return nil
    }

    /// Calls `grant` once an amount is available, possibly before returning. The budget must have
    /// no `maxWaiting`.
    public func demand(
        _ size: Int, as permit: Permit, for tenant: Tenant = .system,
        grant: @escaping @Sendable () -> Void
    ) {
        let demand = FairQueue.Demand(permit: permit, tenant: tenant, size: size, cost: size)
        if self.state.withLock({ $0.grantAtOnce(demand) }) { return grant() }
        self.enqueue(demand) { isGranted in
            invariant(isGranted, "an unbounded queue drops nothing")
            grant()
        }
    }

    /// Adds to a granted permit, or returns `false` if that would have to wait.
    public func extend(_ permit: Permit, by size: Int) -> Bool {
        let isGranted = self.state.withLock { state in
            guard let tenant = state.held[permit]?.tenant else { return false }
            return state.grantAtOnce(
                FairQueue.Demand(permit: permit, tenant: tenant, size: size, cost: size))
        }
        if isGranted { self.record(.used(cost: size), in: .current) }
        return isGranted
    }

    /// Releases what a permit holds, or cancels its waiting demand. An unknown permit is ignored.
    ///
    /// - Parameter cost: What the work turned out to cost beyond the first charge.
    public func release(_ permit: Permit, charging cost: Int = 0) {
        if cost > 0 { self.record(.used(cost: cost), in: .current) }
        self.update { state in
            if let (tenant, size) = state.held.removeValue(forKey: permit) {
                if cost > 0 { state.queue.charge(cost, to: tenant) }
                state.queue.release(size, of: tenant)
            } else if let waiter = state.waiting.removeValue(forKey: permit) {
                state.queue.remove(waiter.demand)
            }
        }
    }

    private func enqueue(_ demand: FairQueue.Demand, verdict: @escaping Verdict) {
        var refuse: Verdict?
        self.update { state in
            state.waiting[demand.permit] = (demand, verdict)
            guard let dropped = state.queue.append(demand) else { return }
            refuse = state.waiting.removeValue(forKey: dropped.permit)?.verdict
        }
        refuse?(false)
    }

    /// Changes the state, then grants what fits. Waiters are notified outside the lock.
    private func update(_ change: (inout State) -> Void) {
        let verdicts = self.state.withLock { state in
            change(&state)
            var verdicts: [Verdict?] = []
            while !state.waiting.isEmpty, let demand = state.queue.popFirst() {
                state.held[demand.permit] = (demand.tenant, demand.size)
                verdicts.append(state.waiting.removeValue(forKey: demand.permit)?.verdict)
            }
            return verdicts
        }
        for verdict in verdicts { verdict?(true) }
    }

    private func record(_ event: UsageEvent, in context: TenantContext) {
        if let resource { context.meter?.record(event, of: resource, by: context.tenant) }
    }
}
