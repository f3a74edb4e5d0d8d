import Primitives

/// Decides whose step an event loop runs next. It does no I/O.
///
/// Tenants, and the divisions of each, take turns by deficit round robin (Shreedhar and Varghese,
/// SIGCOMM 1995), and pay for a step once it has run. Unlike `FairQueue`, this allocates nothing
/// for a step, of which every request has several.
///
/// A *step* is a task's run from one suspension to the next. A share is *heavy* for a while after a
/// step of `longStepNanoseconds` or more, and *light* otherwise. A *stranger* is an unauthenticated
/// client.
public struct StepQueue<Step: Sendable>: ~Copyable {
    /// A tenant, one of its divisions, or at the root all tenants. `@unchecked Sendable`: only its
    /// queue refers to it.
    private final class Share: @unchecked Sendable {
        let tenant: Tenant
        let parent: Share?
        /// The nanoseconds that are left of its turn, or its debt.
        var credit = StepQueue.turnNanoseconds
        /// The waiting steps, including those of its divisions.
        var count = 0
        var steps = Fifo<Step>()
        /// The division whose turn it is, while it has waiting steps.
        var current: Share?
        /// The other divisions that have waiting steps.
        var backlog = Fifo<Share>()
        var heavyUntil = Instant(nanoseconds: 0)

        init(of tenant: Tenant, parent: Share?) { (self.tenant, self.parent) = (tenant, parent) }
    }

    /// The length from which a step delays others noticeably.
    static var longStepNanoseconds: Int64 { 5_000_000 }
    private static var turnNanoseconds: Int64 { 500_000 }
    /// Only a single step can cause a larger debt.
    private static var maxDebtNanoseconds: Int64 { 1_000_000_000 }
    /// How long after a step its tenant is assumed to be waiting for a disk or a peer.
    private static var anticipation: Duration { .milliseconds(100) }
    /// How many shares can be heavy. Each stays so for as many lengths of its long step.
    private static var maxHeavy: Int { 64 }
    /// The number of shares above which idle ones are forgotten, with their debts.
    private static var minRemembered: Int { 1_024 }

    private let root = Share(of: .system, parent: nil)
    private var shares: [Tenant: Share] = [:]
    private var maxRemembered = Self.minRemembered
    private var lastFound: Share?
    /// The shares that have had a long step lately, the latest last.
    private var heavy: [Share] = []
    /// When the rest after the last long step ends, and whether that was a stranger's.
    private var rest: (end: Instant, isOfStranger: Bool)?
    private var lastLightStep: (share: Share, end: Instant)?

    public init() {}

    public var isEmpty: Bool { self.root.count == 0 }

    /// The time before which no step should run, if there is one. It may have passed.
    ///
    /// A long step would otherwise begin whenever another tenant's request waits for I/O, and delay
    /// it many times over. So the tenants with such steps rest as long as the last one took, but
    /// only while another is active (anticipatory scheduling: Iyer and Druschel, SOSP 2001).
    public var pausedUntil: Instant? {
        guard let rest, let light = self.lastLightStep, light.share.heavyUntil <= light.end,
            self.heavy.reduce(0, { $0 + $1.steps.count }) == self.root.count
        else { return nil }
        return min(rest.end, light.end + Self.anticipation)
    }

    public mutating func append(_ step: Step, of tenant: Tenant) {
        var share = self.share(of: tenant)
        share.steps.append(step)
        while let parent = share.parent {
            if parent.count == 0 {
                // Most shares have one waiting division, and so never need a backlog.
                parent.current = share
            } else if share.count == 0 {
                parent.backlog.append(share)
            }
            share.count += 1
            share = parent
        }
        share.count += 1
    }

    /// Removes the step whose turn it is.
    public mutating func popFirst() -> Step? {
        var share = self.root
        while share.steps.isEmpty {
            guard let next = share.current.take() ?? share.backlog.popFirst() else { return nil }
            // No sibling is waiting, so paying off the debt turn by turn would benefit nobody.
            if next.credit <= 0, share.backlog.isEmpty { next.credit = Self.turnNanoseconds }
            guard next.credit > 0 else {
                next.credit += Self.turnNanoseconds
                share.backlog.append(next)
                continue
            }
            next.count -= 1
            if next.count > 0 { share.current = next }
            share = next
        }
        self.root.count -= 1
        // It is charged next.
        self.lastFound = share
        return share.steps.popFirst()
    }

    /// Charges a tenant for a step that has just ended.
    public mutating func charge(nanoseconds: Int64, to tenant: Tenant, at now: Instant) {
        var share = self.share(of: tenant)
        if nanoseconds >= Self.longStepNanoseconds {
            self.rest = (now + .nanoseconds(nanoseconds), tenant.isUnauthenticated)
            share.heavyUntil = now + .nanoseconds(nanoseconds) * Self.maxHeavy
            let others = self.heavy.filter { $0 !== share && $0.heavyUntil > now }
            self.heavy = others.suffix(Self.maxHeavy - 1) + [share]
        } else if let rest, rest.end <= now {
            self.rest = nil
        }
        // A lone user's new connections are unauthenticated at first, and must not make them rest.
        if share.heavyUntil <= now, !tenant.isUnauthenticated || self.rest?.isOfStranger == true {
            self.lastLightStep = (share, now)
        }
        let limit = min(-nanoseconds, -Self.maxDebtNanoseconds)
        while let parent = share.parent {
            let credit = share.credit
            share.credit = max(credit - nanoseconds, min(credit, limit))
            share = parent
        }
    }

    /// Returns whether a tenant has waiting steps, or has yet to pay for a long one.
    public mutating func isOverShare(_ tenant: Tenant) -> Bool {
        let share = self.share(of: tenant)
        return share.count > 0 || share.credit <= Self.turnNanoseconds - Self.longStepNanoseconds
    }

    private mutating func share(of tenant: Tenant) -> Share {
        if let lastFound, lastFound.tenant == tenant { return lastFound }
        if self.shares.count > self.maxRemembered {
            self.shares = self.shares.filter { $0.value.count > 0 }
            self.maxRemembered = Self.minRemembered + 2 * self.shares.count
        }
        let share = self.shares[tenant] ?? self.addShare(of: tenant)
        self.lastFound = share
        return share
    }

    private mutating func addShare(of tenant: Tenant) -> Share {
        let outer = Tenant(path: Array(tenant.path.dropLast()))
        let parent = tenant.path.count == 1 ? self.root : self.shares[outer]
        let share = Share(of: tenant, parent: parent ?? self.addShare(of: outer))
        self.shares[tenant] = share
        return share
    }
}
