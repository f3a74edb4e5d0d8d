import Primitives
import Synchronization

/// Says that a node is shutting down, and for how long it must go on serving until its load
/// balancers have noticed.
package final class DrainSignal: Sendable {
    /// How long a load balancer takes to notice that `/readyz` fails. The configurations in
    /// `ops/proxy` check every second, and act on the second failure.
    private static let noticePeriod: Duration = .seconds(3)
    /// How long after its last check a load balancer is assumed to exist.
    private static let balancerLifetime: Duration = .seconds(15)

    private let lastCheck = Mutex<Instant?>(nil)
    private let raised = Atomic(false)

    package init() {}

    /// Whether `/readyz` must fail.
    package var isRaised: Bool { self.raised.load(ordering: .relaxed) }

    /// Records a health check on a client listener, where load balancers send theirs.
    package func noteBalancer(at now: Instant) { self.lastCheck.withLock { $0 = now } }

    /// Raises the signal permanently, and returns when load balancers will have noticed.
    package func raise(at now: Instant) -> Instant {
        self.raised.store(true, ordering: .relaxed)
        let last = self.lastCheck.withLock { $0 }
        guard let last, now - last < Self.balancerLifetime else { return now }
        return now + Self.noticePeriod
    }
}
