import Catalog
import ClusterClient
import Health
import MetaNode
import OrderedStorage
import Primitives

/// Queues a mail for this group's administrators when a health check has failed for some time.
struct HealthMail: LeaderDuty {
    static let name = "health mail"
    private let lead: LeaderContext
    /// When each failing check is queued next. The outbox accepts it once a day.
    private var next: [HealthCheck: Instant] = [:]

    private static let pause: Duration = .seconds(10)
    private static let pausePerPage: Duration = .milliseconds(200)
    /// Longer than a node's restart.
    private static let gracePeriod: Duration = .seconds(300)
    private static let repeatPeriod: Duration = .seconds(3_600)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        let failing = HealthMonitor(self.lead.cluster).problems?.map(\.check) ?? []
        let now = self.lead.now
        self.next = Dictionary(
            failing.map { ($0, self.next[$0] ?? now + Self.gracePeriod) }, uniquingKeysWith: min)
        let due = failing.filter { self.next[$0].map { $0 <= now } == true }
        guard !due.isEmpty else { return nil }
        // The group's own rows, since an index may be in the very group that has failed.
        var last: UserName?
        repeat {
            let page = try await self.lead.read { [last] (view) throws(StoreError) in
                try view.users.page(after: last)
            }
            guard let page else { return nil }
            for user in page.items where user.isAdministrator {
                guard let address = user.confirmedEmail else { continue }
                let commands = due.map {
                    AnyCommand(QueueMail(.healthCheck($0.rawValue), for: user.name, to: [address]))
                }
                guard await self.lead.propose(commands) != nil else { return nil }
            }
            last = page.next
            if last != nil, await !self.lead.isLeading(after: Self.pausePerPage) { return nil }
        } while last != nil
        for check in due { self.next[check] = now + Self.repeatPeriod }
        return nil
    }
}
