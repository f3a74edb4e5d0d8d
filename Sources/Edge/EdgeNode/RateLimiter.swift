import Primitives
import Wire

/// A leaky bucket per client, which all edges fill together.
///
/// A client's *level* rises with its usage and drains at `perSecond`. The client must wait while
/// the level is above the burst size. With local counts alone, it could use its whole rate at each
/// edge.
///
/// So an edge adds its own traffic immediately, and four times a second reports each client that
/// uses a significant share of its rate (`takeReport`) to the one edge that adds up that client's
/// usage (`merge`). That edge tells all others only about clients that have used half of their
/// burst (`takeLevels`, `raise`).
///
/// For example, the rate is 100 requests a second, so the burst is 200. A client sends 60 a second
/// to each of three edges, none of which sees an excess. At the edge that adds them up, the level
/// grows by 80 a second. Above 100 the others adopt it, and above 200 all refuse.
package struct RateLimiter: Sendable {
    private struct Level: Sendable {
        var amount = 0.0
        var time: Instant
    }

    /// The burst size, in seconds of the rate.
    static let burstSeconds = 2.0
    /// The maximum number of tracked clients. At this limit, nearly idle clients are evicted.
    private static let maxClients = 100_000
    /// A client below this share of the burst size may be evicted.
    private static let idleShare = 0.25
    /// The interval between reports to the other edges.
    static let reportInterval: Duration = .milliseconds(250)
    /// The share of a client's rate that all edges together may leave unreported.
    private static let maxUnreportedShare = 0.4

    let perSecond: Double
    private var levels: [UInt64: Level] = [:]
    /// Each client's usage since the last report.
    private var unreported: [UInt64: Double] = [:]
    /// The clients for the next `takeLevels`.
    private var merged: Set<UInt64> = []

    package init(perSecond: Double) { self.perSecond = perSecond }

    private var burst: Double { self.perSecond * Self.burstSeconds }

    /// Adds to a client's usage. Returns how long the client must wait, or `nil` if it is within
    /// its limit.
    package mutating func add(_ amount: Double, to client: UInt64, at now: Instant) -> Duration? {
        // The wait is for earlier usage only. An amount larger than the burst therefore passes at
        // once, and delays the next one.
        let wait = self.wait(of: client, at: now)
        self.update(client, now) { $0.amount += amount }
        self.unreported[client, default: 0] += amount
        return wait
    }

    /// Returns how long a client must wait, or `nil` if it is within its limit.
    package mutating func wait(of client: UInt64, at now: Instant) -> Duration? {
        let level = self.level(of: client, at: now)
        guard level > self.burst else { return nil }
        // Another edge may report any level, and converting too long a wait would trap.
        let seconds = min((level - self.burst) / self.perSecond, 86_400)
        return .milliseconds(Int64(seconds * 1_000) + 1)
    }

    func level(of client: UInt64, at now: Instant) -> Double {
        guard let level = self.levels[client] else { return 0 }
        return max(0, level.amount - self.perSecond * (now - level.time).seconds)
    }

    private mutating func update(_ client: UInt64, _ now: Instant, _ change: (inout Level) -> Void)
    {
        if self.levels.count >= Self.maxClients { self.evictIdle(at: now) }
        var level = self.levels[client] ?? Level(time: now)
        level.amount = self.level(of: client, at: now)
        level.time = now
        change(&level)
        self.levels[client] = level
    }

    private mutating func evictIdle(at now: Instant) {
        let quiet = self.burst * Self.idleShare
        for (client, _) in self.levels where self.level(of: client, at: now) < quiet {
            self.levels[client] = nil
        }
        // If none was idle, forget them all. That bounds the memory and refuses nobody: each client
        // just gets a new burst.
        if self.levels.count >= Self.maxClients { self.levels = [:] }
    }

    /// Returns and resets the usage to report to other edges. Call it once per `reportInterval`.
    package mutating func takeReport(edgeCount: Int) -> [UsageReport.Entry] {
        // A client can stay just below the threshold at every edge, so the edges divide the
        // unreported share among them. In a cluster of up to 10 edges, each gets a tenth of it.
        let share = Self.maxUnreportedShare / Double(max(10, edgeCount))
        let quiet = self.perSecond * Self.reportInterval.seconds * share
        let report = exchange(&self.unreported, with: [:]).filter { $0.value >= quiet }
            .sorted { ($0.value, $0.key) > ($1.value, $1.key) }.prefix(UsageReport.maxEntries)
        return report.map { .init(client: $0.key, amount: UInt64($0.value.rounded(.up))) }
    }

    /// Adds usage that another edge has reported.
    package mutating func merge(_ entry: UsageReport.Entry, at now: Instant) {
        self.update(entry.client, now) { $0.amount += Double(entry.amount) }
        if self.merged.count < UsageReport.maxEntries,
            self.level(of: entry.client, at: now) > self.burst / 2
        {
            self.merged.insert(entry.client)
        }
    }

    /// Returns the levels of the recently merged clients that have used half of their burst.
    package mutating func takeLevels(at now: Instant) -> [UsageReport.Entry] {
        exchange(&self.merged, with: []).sorted().map {
            // A level adds up amounts from other edges, and converting one beyond `UInt64` traps.
            .init(client: $0, amount: UInt64(min(self.level(of: $0, at: now), 1e18)))
        }
    }

    /// Adopts an entry of another edge's `takeLevels`.
    package mutating func raise(to entry: UsageReport.Entry, at now: Instant) {
        self.update(entry.client, now) { $0.amount = max($0.amount, Double(entry.amount)) }
    }
}

/// The message in which an edge reports its busiest clients to the other edges.
@Wire package struct UsageReport: WireMessage, Equatable {
    @Wire package struct Entry: WireMessage, Equatable {
        /// The hash of an address or a session token.
        package let client: UInt64
        package let amount: UInt64
    }

    static let maxEntries = 1_000

    @Limit(Self.maxEntries) package var requests: [Entry] = []
    @Limit(Self.maxEntries) package var bytes: [Entry] = []
    /// Whether the amounts are the clients' levels over all edges, instead of the sender's usage.
    package var isTotal = false

    var isEmpty: Bool { self.requests.isEmpty && self.bytes.isEmpty }

    /// Divides the entries among the edges that add them up, by rendezvous hashing.
    func divided(among edges: [NodeID]) -> [(key: NodeID, value: Self)] {
        var parts: [NodeID: Self] = [:]
        for list in [\Self.requests, \Self.bytes] {
            for entry in self[keyPath: list] {
                let ranks = edges.map { (StableHash.mix(entry.client &+ UInt64($0.rawValue)), $0) }
                guard let edge = ranks.max(by: { $0.0 < $1.0 })?.1 else { continue }
                parts[edge, default: Self()][keyPath: list].append(entry)
            }
        }
        return parts.sorted { $0.key < $1.key }
    }
}

extension Duration {
    fileprivate var seconds: Double { Double(self.wholeNanoseconds) / 1e9 }
}
