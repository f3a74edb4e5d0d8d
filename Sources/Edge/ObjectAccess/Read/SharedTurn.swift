import IORuntime
import Primitives
import Synchronization

/// The tenants that wait for one fetch. If it must queue, it does so for each of them and takes the
/// first turn, so that nobody waits in another tenant's queue.
package final class SharedTurn: Sendable {
    /// The demands of one call of `take`.
    private final class Demands: Sendable {
        struct State {
            var tasks: [SpawnedTask] = []
            var pendingCount = 0
            var permit: FairBudget.Permit?
            var isOver = false
        }

        let state = Mutex(State())
        let decided = OneShot<Bool>()

        /// Records the result of a demand, and returns whether it is the one that counts.
        func finish(with permit: FairBudget.Permit?) -> Bool {
            let decides = self.state.withLock { state in
                state.pendingCount -= 1
                guard !state.isOver, permit != nil || state.pendingCount == 0 else { return false }
                (state.permit, state.isOver) = (permit, true)
                return true
            }
            if decides { self.decided.send(true) }
            return decides
        }
    }

    private struct State {
        var tenants: Set<Tenant> = []
        /// Queues a demand, while `take` waits.
        var demand: (@Sendable (Tenant) -> Void)?
    }

    /// The turn of the slice that the current task fetches.
    @TaskLocal package static var current: SharedTurn?

    private let state = Mutex(State())

    func join(_ tenant: Tenant) {
        self.state.withLock { if $0.tenants.insert(tenant).inserted { $0.demand?(tenant) } }
    }

    /// Like `FairBudget.take`. Calls must not overlap.
    package func take(
        _ size: Int = 1, from budget: FairBudget, for own: TenantContext, on loop: any EventLoop,
        by deadline: Instant
    ) async -> FairBudget.Permit? {
        if let permit = budget.takeNow(size, for: own) { return permit }
        let demands = Demands()
        let demand = { @Sendable (tenant: Tenant) in
            demands.state.withLock { $0.pendingCount += 1 }
            let context = TenantContext(tenant, meter: own.meter, isAbandoned: own.isAbandoned)
            let task = loop.spawn {
                let permit = await budget.take(size, for: context, on: loop, by: deadline)
                if !demands.finish(with: permit), let permit { budget.release(permit) }
            }
            demands.state.withLock { $0.tasks.append(task) }
        }
        self.join(own.tenant)
        let tenants = self.state.withLock { state in
            state.demand = demand
            return state.tenants
        }
        // A set's order differs between runs, and a simulation must be repeatable.
        for tenant in tenants.sorted(by: { $0.path.lexicographicallyPrecedes($1.path) }) {
            demand(tenant)
        }
        _ = await demands.decided.receive(on: loop, by: deadline)
        self.state.withLock { $0.demand = nil }
        let result = demands.state.withLock { exchange(&$0, with: Demands.State(isOver: true)) }
        for task in result.tasks { task.cancel() }
        return result.permit
    }
}
