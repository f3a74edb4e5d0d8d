import Primitives

/// Decides which tenant gets a shared resource next. A pure value.
///
/// **Order** is hierarchical start-time fair queuing (Goyal, Vin and Cheng, SIGCOMM 1996): the
/// tenant that has been served least, by cost, goes first, and likewise among its divisions.
///
/// **Holding.** A lone tenant may hold the whole capacity, and order alone would make others wait
/// until it releases some. So a *reserve* beyond the capacity is open only to tenants that hold
/// little: nothing, or with the demand at most a quarter of it. Each level of divisions has half of
/// the reserve of the level above, by the same rule.
///
/// For example, with a capacity of 100 and a reserve of 40, let Ada hold 100. Bob holds nothing, so
/// his demand for 20 is granted from the reserve. His next one waits, unless it comes from another
/// of his divisions (see `Tenant`), because he would hold more than 10.
///
/// The part of the reserve that a demand may use is its *allowance*.
public struct FairQueue: Sendable {
    @Memberwise public struct Demand: Equatable, Sendable {
        /// The caller's identifier.
        public let permit: UInt64
        public let tenant: Tenant
        /// How much of the capacity is held from the grant until `release`.
        public let size: Int
        /// What the tenant is charged at the grant. `charge` adds what is known only later.
        public let cost: Int
    }

    /// A tenant, one of its divisions, or at the root all tenants.
    private struct Flow: Sendable {
        /// The number of divisions above which idle ones are forgotten, with their debts.
        static let minRemembered = 256

        /// The parent's virtual time at which this flow is due.
        var start = 0.0
        /// The virtual time of the divisions.
        var clock = 0.0
        var held = 0
        var waitingCount = 0
        var demands: [Demand] = []
        var divisions: [String: Flow] = [:]
        /// The divisions that are waiting, by ascending start.
        var backlog: [(name: String, start: Double)] = []
        var maxRemembered = Flow.minRemembered

        var isIdle: Bool { self.held == 0 && self.waitingCount == 0 }

        mutating func apply(_ change: Change, along path: ArraySlice<String>) {
            self.held += change.held
            self.waitingCount += change.waitingCount
            guard let name = path.first else {
                if let demand = change.added { self.demands.append(demand) }
                if let permit = change.removed { self.demands.removeOne { $0.permit == permit } }
                return
            }
            let (due, wasWaiting, isWaiting) = self.divisions[name, default: Flow()]
                .applyAsDivision(change, along: path.dropFirst(), at: self.clock)
            if change.isGrant {
                // The clock must advance even if every demand comes from a new tenant, but by less
                // than the cost, so that a newcomer precedes the flow that has just been served.
                let step = Double(change.cost) / Double(self.backlog.count + 2)
                self.clock = max(self.clock, self.backlog.first?.start ?? due) + step
            }
            if change.cost != 0 || wasWaiting != isWaiting {
                if wasWaiting { self.backlog.removeOne { $0.name == name } }
                if isWaiting {
                    let start = due + Double(change.cost)
                    let before = self.backlog.lastIndex { $0.start <= start } ?? -1
                    self.backlog.insert((name, start), at: before + 1)
                }
            }
            guard self.divisions.count > self.maxRemembered else { return }
            self.divisions = self.divisions.filter { !$0.value.isIdle }
            self.maxRemembered = Self.minRemembered + 2 * self.divisions.count
        }

        /// Applies a change at the parent's virtual time.
        ///
        /// - Returns: Its start before the charge, and whether it waited before and waits now.
        private mutating func applyAsDivision(
            _ change: Change, along path: ArraySlice<String>, at clock: Double
        ) -> (due: Double, wasWaiting: Bool, isWaiting: Bool) {
            let wasWaiting = self.waitingCount > 0
            // Time without demand earns no credit.
            let due = wasWaiting ? self.start : max(self.start, clock)
            self.start = due + Double(change.cost)
            if self.held + change.held == 0, self.waitingCount + change.waitingCount == 0 {
                // An idle flow forgets its divisions, so they need no update.
                self = Flow(start: self.start)
            } else {
                self.apply(change, along: path)
            }
            return (due, wasWaiting, self.waitingCount > 0)
        }

        /// Returns the first match among the oldest demands of the flows, in their order.
        ///
        /// It skips flows in which no allowance exceeds `blocked`, so that a tenant can't slow the
        /// queue down with many divisions.
        ///
        /// - Parameters:
        ///   - ceiling: The largest allowance that a demand of this flow can have.
        ///   - holdsMuch: Whether no flow down to this one holds little.
        func first(
            ceiling: Int, holdsMuch: Bool, blocked: inout Int,
            where matches: (Demand, _ blocked: inout Int) -> Bool
        ) -> Demand? {
            if let demand = self.demands.first, matches(demand, &blocked) { return demand }
            for (name, _) in self.backlog {
                guard blocked < ceiling, let flow = self.divisions[name] else { break }
                let holdsMuch = holdsMuch && flow.held > ceiling / 4
                let demand = flow.first(
                    ceiling: holdsMuch ? ceiling / 2 : ceiling, holdsMuch: holdsMuch,
                    blocked: &blocked, where: matches)
                if let demand { return demand }
            }
            return nil
        }

        /// The newest demand of the longest queue. Of equal queues, it takes the one due last.
        var excess: Demand? {
            let flows = self.backlog.reversed().compactMap { self.divisions[$0.name] }
            return flows.max { $0.waitingCount < $1.waitingCount }?.excess ?? self.demands.last
        }
    }

    private struct Change {
        var added: Demand?
        var removed: UInt64?
        var held = 0
        var cost = 0
        var isGrant = false

        var waitingCount: Int { self.added != nil ? 1 : self.removed != nil ? -1 : 0 }
    }

    private let capacity: Int
    private let reserve: Int
    private let maxWaiting: Int
    private var root = Flow()
    /// Whether only demands that may use the reserve are granted.
    var isRationed = false

    /// - Parameter capacity: In the unit of the demands' sizes, like `reserve`. A larger demand is
    ///   granted when nothing else is held.
    public init(capacity: Int, reserve: Int = 0, maxWaiting: Int) {
        invariant(capacity > 0 && reserve >= 0, "a resource has a capacity")
        self.capacity = capacity
        self.reserve = reserve
        self.maxWaiting = maxWaiting
    }

    /// The total size of the granted demands.
    public var held: Int { self.root.held }
    public var waitingCount: Int { self.root.waitingCount }

    /// Whether demands are waiting or have had to use the reserve.
    var isContended: Bool { self.waitingCount > 0 || self.held > self.capacity }

    /// Returns whether a tenant holds a lot, and more than twice as much as another that waits.
    func isOverShare(_ tenant: Tenant) -> Bool {
        let held = { (name: String) in self.root.divisions[name]?.held ?? 0 }
        return held(tenant.name) > self.reserve / 2
            && self.root.backlog.contains { 2 * held($0.name) < held(tenant.name) }
    }

    /// Returns what a tenant holds, with all its divisions.
    func held(by tenant: Tenant) -> Int { self.root.divisions[tenant.name]?.held ?? 0 }

    /// Returns whether another tenant or division waits that holds no more than this one. A greedy
    /// tenant's waiting demands are thus no reason to evict a modest one.
    ///
    /// - Parameter includingItself: Whether its own waiting demands count too.
    func blocks(_ tenant: Tenant, includingItself: Bool) -> Bool {
        var flow = self.root
        for name in tenant.path {
            guard let own = flow.divisions[name], own.held > 0 else { return false }
            let divisions = flow.divisions
            let isBlocking = flow.backlog.contains {
                $0.name != name && divisions[$0.name]?.held ?? 0 <= own.held
            }
            if isBlocking { return true }
            flow = own
        }
        return includingItself && flow.waitingCount > 0
    }

    /// Stands in for `blocks` where nobody can wait: returns whether the resource is filling up
    /// and the tenant holds much of it, or it is nearly full.
    func isCrowded(by tenant: Tenant) -> Bool {
        self.held > self.capacity / 4 * 3 && self.held(by: tenant) > self.reserve / 4
            || self.held > self.capacity + self.reserve / 4 * 3
    }

    /// Queues a demand.
    ///
    /// - Returns: If the queue was full, the demand that it dropped: the newest one of the tenant
    ///   that has the most. That may be `demand` itself.
    public mutating func append(_ demand: Demand) -> Demand? {
        self.apply(Change(added: demand), to: demand.tenant)
        guard self.waitingCount > self.maxWaiting, let excess = self.root.excess else { return nil }
        self.remove(excess)
        return excess
    }

    /// Withdraws a demand, which must be waiting.
    public mutating func remove(_ demand: Demand) {
        self.apply(Change(removed: demand.permit), to: demand.tenant)
    }

    /// The demand whose turn it is, or `nil` if none can be granted now.
    ///
    /// A demand that doesn't fit is overtaken only by demands that may use more of the reserve, so
    /// small demands can't starve a large one.
    public var first: Demand? {
        // The largest allowance among the demands so far that didn't fit.
        var blocked = -1
        return self.root.first(ceiling: self.reserve, holdsMuch: true, blocked: &blocked) {
            demand, blocked in
            let allowance = self.allowance(of: demand)
            guard allowance > blocked else { return false }
            if self.fits(demand, allowance) { return true }
            blocked = allowance
            return false
        }
    }

    /// Grants `first`.
    public mutating func popFirst() -> Demand? {
        guard let demand = self.first else { return nil }
        let grant = Change(
            removed: demand.permit, held: demand.size, cost: demand.cost, isGrant: true)
        self.apply(grant, to: demand.tenant)
        return demand
    }

    /// Grants a demand if it needn't wait. Otherwise nothing is queued.
    public mutating func grantAtOnce(_ demand: Demand) -> Bool {
        guard self.fits(demand, 0) || self.fits(demand, self.allowance(of: demand)) else {
            return false
        }
        // Fitting isn't enough while others wait. Queue it briefly to see whether it would go next,
        // or new demands could overtake the waiting ones forever.
        if self.waitingCount > 0 {
            self.apply(Change(added: demand), to: demand.tenant)
            let isFirst = self.first?.permit == demand.permit
            self.remove(demand)
            guard isFirst else { return false }
        }
        self.apply(Change(held: demand.size, cost: demand.cost, isGrant: true), to: demand.tenant)
        return true
    }

    /// Grants one entry of a table, for which nobody waits.
    public mutating func admit(_ tenant: Tenant) -> Bool {
        self.grantAtOnce(Demand(permit: 0, tenant: tenant, size: 1, cost: 0))
    }

    /// Returns what granted demands held.
    public mutating func release(_ size: Int, of tenant: Tenant) {
        self.apply(Change(held: -size), to: tenant)
    }

    /// Delays a tenant's next turn by a cost that wasn't known at the grant. Call it before
    /// `release`, because an idle tenant's divisions are forgotten.
    public mutating func charge(_ cost: Int, to tenant: Tenant) {
        self.apply(Change(cost: cost), to: tenant)
    }

    private mutating func apply(_ change: Change, to tenant: Tenant) {
        self.root.apply(change, along: Self.path(of: tenant))
    }

    private func fits(_ demand: Demand, _ allowance: Int) -> Bool {
        if self.held == 0 { return true }
        if self.isRationed, allowance == 0 { return false }
        return self.held + demand.size - allowance <= self.capacity
    }

    /// Returns how much of the reserve a demand may use.
    private func allowance(of demand: Demand) -> Int {
        var (flow, reserve) = (self.root, self.reserve)
        for name in Self.path(of: demand.tenant) where reserve > 0 {
            guard let inner = flow.divisions[name], inner.held > 0,
                inner.held + demand.size > reserve / 4
            else { return reserve }
            (flow, reserve) = (inner, reserve / 2)
        }
        return 0
    }

    static func path(of tenant: Tenant) -> ArraySlice<String> {
        PlantedBug.ignoreTenants.isPlanted ? [] : tenant.path[...]
    }
}

extension Array {
    /// Removes the only match, which is usually the first element or one of the last.
    fileprivate mutating func removeOne(where matches: (Element) -> Bool) {
        let index = self.first.map(matches) == true ? 0 : self.lastIndex(where: matches)
        if let index { self.remove(at: index) }
    }
}
