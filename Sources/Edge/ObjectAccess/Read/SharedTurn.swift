import IORuntime
import Primitives
import Synchronization

/// The tenants that wait for one fetch. If it must queue, it does so for each of them and takes the
/// first turn, so that nobody waits in another tenant's queue.
package final class SharedTurn: Sendable {
    /// The claims of one call of `take`.
    private final class Claims: Sendable {
        struct State {
            var tasks: [SpawnedTask] = []
            var pendingCount = 0
            var ticket: FairBudget.Ticket?
            var isOver = false
        }

        let state = Mutex(State())
        let decided = OneShot<Bool>()

        /// Records the result of a claim, and returns whether it is the one that counts.
        func finish(with ticket: FairBudget.Ticket?) -> Bool {
            let decides = self.state.withLock { state in
                state.pendingCount -= 1
                guard !state.isOver, ticket != nil || state.pendingCount == 0 else { return false }
                (state.ticket, state.isOver) = (ticket, true)
                return true
            }
            if decides { self.decided.send(true) }
            return decides
        }
    }

    private struct State {
        var tenants: Set<Tenant> = []
        /// Queues a claim, while `take` waits.
        var claim: (@Sendable (Tenant) -> Void)?
    }

    /// That of the block which the current task fetches.
    @TaskLocal package static var current: SharedTurn?

    private let state = Mutex(State())

    func join(_ tenant: Tenant) {
        self.state.withLock { if $0.tenants.insert(tenant).inserted { $0.claim?(tenant) } }
    }

    /// Like `FairBudget.take`. Calls must not overlap.
    package func take(
        _ size: Int = 1, from budget: FairBudget, for own: TenantContext, on loop: any EventLoop,
        by deadline: Instant
    ) async -> FairBudget.Ticket? {
        if let ticket = budget.takeNow(size, for: own) { return ticket }
        let claims = Claims()
        let claim = { @Sendable (tenant: Tenant) in
            claims.state.withLock { $0.pendingCount += 1 }
            let context = TenantContext(tenant, meter: own.meter, isAbandoned: own.isAbandoned)
            let task = loop.spawn {
                let ticket = await budget.take(size, for: context, on: loop, by: deadline)
                if !claims.finish(with: ticket), let ticket { budget.release(ticket) }
            }
            claims.state.withLock { $0.tasks.append(task) }
        }
        self.join(own.tenant)
        let tenants = self.state.withLock { state in
            state.claim = claim
            return state.tenants
        }
        for tenant in tenants.sorted(by: { $0.path.lexicographicallyPrecedes($1.path) }) {
            claim(tenant)
        }
        _ = await claims.decided.receive(on: loop, by: deadline)
        self.state.withLock { $0.claim = nil }
        let result = claims.state.withLock { exchange(&$0, with: Claims.State(isOver: true)) }
        for task in result.tasks { task.cancel() }
        return result.ticket
    }
}
