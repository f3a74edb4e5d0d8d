import Synchronization

/// On whose behalf the current task works.
///
/// An edge binds a context to each request, so that no path to a shared resource can forget its
/// tenant. Child tasks inherit it. Spawned tasks don't, because they may outlive the request.
public final class TenantContext: Sendable {
    @TaskLocal public static var current = TenantContext.system

    /// The context of tasks that serve no tenant.
    public static let system = TenantContext(.system)

    public let meter: (any UsageMeter)?
    /// Returns whether nobody waits for the work any more.
    public let isAbandoned: @Sendable () -> Bool
    /// The memory of the HTTP request that the task serves, if any.
    public let memory: RequestMemory?
    private let identity: Mutex<Tenant>
    private let onIdentify: (@Sendable (Tenant) -> Void)?

    public init(
        _ tenant: Tenant, meter: (any UsageMeter)? = nil, memory: RequestMemory? = nil,
        isAbandoned: @escaping @Sendable () -> Bool = { false },
        onIdentify: (@Sendable (Tenant) -> Void)? = nil
    ) {
        self.identity = Mutex(tenant)
        self.meter = meter
        self.memory = memory
        self.onIdentify = onIdentify
        self.isAbandoned = isAbandoned
    }

    public var tenant: Tenant { self.identity.withLock { $0 } }

    /// A context of the same tenant, for work that continues when the client has gone.
    public var detached: TenantContext { TenantContext(self.tenant, meter: self.meter) }

    /// Charges further work to the tenant that authentication has found. `system` never changes.
    public func identify(as tenant: Tenant) {
        guard self !== Self.system else { return }
        let previous = self.identity.withLock { exchange(&$0, with: tenant) }
        if let onIdentify, previous != tenant { onIdentify(tenant) }
    }

    /// Runs `work` with this context as the current one.
    public func run<Value>(_ work: () async throws -> Value) async rethrows -> Value {
        try await Self.$current.withValue(self) {
            guard self === Self.system else { return try await work() }
            return try await LoopAccount.withoutWaiting(work)
        }
    }
}
