import Health
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Finds the tenants that use a node the most, and keeps the metrics of waiting and refusals.
package final class TenantMeter: UsageMeter {
    private struct State {
        var current: [String: TenantUsage] = [:]
        var previous: [TenantUsage] = []
        /// When the current period ends.
        var end: Instant

        mutating func advance(to now: Instant) {
            guard now >= self.end else { return }
            let isConsecutive = now < self.end + TenantMeter.period
            self = State(
                previous: isConsecutive ? Array(self.current.values) : [],
                end: (isConsecutive ? self.end : now) + TenantMeter.period)
        }
    }

    /// A report covers the current period and the one before.
    private static let period: Duration = .seconds(30)
    /// At this many tenants in a period, the lighter half is forgotten.
    private static let maxTracked = 512
    private static let maxReported = 20

    private let now: @Sendable () -> Instant
    private let metrics: [SharedResource: (waits: Histogram, refusals: Counter)]
    private let state: Mutex<State>

    package init(_ registry: MetricsRegistry, now: @escaping @Sendable () -> Instant) {
        self.now = now
        self.state = Mutex(State(end: now() + Self.period))
        self.metrics = SharedResource.allCases.reduce(into: [:]) { metrics, resource in
            let waits = registry.histogram(
                "holdfast_tenant_wait_seconds", ["resource": resource.rawValue],
                help: "Time that queued work waited for its tenant's turn.")
            let refusals = registry.counter(
                "holdfast_tenant_refusals_total", ["resource": resource.rawValue],
                help: "Work that was refused because its tenant had used its share.")
            metrics[resource] = (waits, refusals)
        }
    }

    /// The heaviest tenants of the last 30 to 60 seconds.
    package var heaviest: [TenantUsage] {
        let entries = self.state.withLock { state in
            state.advance(to: self.now())
            return state.previous + state.current.values
        }
        return TenantUsage.heaviest(Self.maxReported, of: entries)
    }

    package func record(_ event: UsageEvent, of resource: SharedResource, by tenant: Tenant) {
        switch event {
        case .used(let cost):
            guard resource == .commands || resource == .queries || resource == .searches else {
                return
            }
            self.update(tenant) { $0.rows &+= UInt64(clamping: cost) }
        case .waited(let span):
            self.metrics[resource]?.waits.record(span)
            let milliseconds = UInt64(clamping: span.wholeNanoseconds / 1_000_000)
            self.update(tenant) { $0.waitMilliseconds = max($0.waitMilliseconds, milliseconds) }
        case .refused:
            self.metrics[resource]?.refusals.add()
            self.update(tenant) { $0.refusals += 1 }
        }
    }

    package func record(requests: UInt64, bytes: UInt64, by tenant: Tenant) {
        self.update(tenant) { ($0.requests, $0.bytes) = ($0.requests + requests, $0.bytes + bytes) }
    }

    private func update(_ tenant: Tenant, _ change: (inout TenantUsage) -> Void) {
        guard tenant != .system else { return }
        let now = self.now()
        self.state.withLock { state in
            state.advance(to: now)
            change(&state.current[tenant.name, default: TenantUsage(name: tenant.name)])
            guard state.current.count >= Self.maxTracked else { return }
            let kept = TenantUsage.heaviest(Self.maxTracked / 2, of: state.current.values)
            state.current = Dictionary(uniqueKeysWithValues: kept.map { ($0.name, $0) })
        }
    }
}
