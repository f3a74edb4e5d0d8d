public import IORuntime
internal import Primitives

/// Runs the steps of TLS handshakes off the event loops, and shares their time among tenants.
public struct HandshakeQueue: Sendable {
    /// Enough to keep the threads busy, which serve granted steps in the order of their arrival.
    private static let stepsPerLoop = 4
    /// What a step is charged besides its duration.
    private static let overheadMicroseconds = 100

    private let environment: any Environment
    private let budget: FairBudget

    public init(_ environment: any Environment) {
        self.environment = environment
        self.budget = FairBudget(
            .handshakes, capacity: Self.stepsPerLoop * environment.loopRoles.clients.count,
            reserve: Self.stepsPerLoop)
    }

    /// Processes the input that a connection has prefetched, in the current tenant's turn.
    func advance(
        _ connection: TLSConnection, on loop: any EventLoop, by deadline: Instant,
        unless isAbandoned: @escaping @Sendable () -> Bool
    ) async throws(StreamError) -> TLSConnection.Outcome {
        let current = TenantContext.current
        let context = TenantContext(current.tenant, meter: current.meter, isAbandoned: isAbandoned)
        let permit = await self.budget.take(
            1, cost: Self.overheadMicroseconds, for: context, on: loop, by: deadline)
        guard let permit else { throw isAbandoned() ? .endedEarly : .deadlineExceeded }
        // The client chooses the algorithms, so no fixed weight would be fair.
        let (outcome, elapsed) = await self.environment.blocking(.handshake) {
            let start = self.environment.now
            return (connection.handshake(mayRead: false), self.environment.now - start)
        }
        self.budget.release(permit, charging: Int(elapsed.wholeNanoseconds / 1_000))
        return outcome
    }
}
