import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Keeps each owner's undelivered events in the group within their quota, by dropping the oldest of
/// their largest queues. Commands can't, since they know neither the quota nor the other buckets.
struct EventQuota: LeaderDuty {
    static let name = "event quota"
    /// What an owner may have, however low their quota is.
    private static let minBytes: UInt64 = 1 << 20
    private static let queuesPerPage = 1_024
    /// The number of an owner's queues that lose a batch in one step.
    private static let queuesPerStep = 16
    private static let busyPause: Duration = .milliseconds(100)
    private static let timeout: Duration = .seconds(2)

    private struct Backlog {
        var sizeBytes: UInt64 = 0
        var largest: [EventQueue] = []

        mutating func add(_ queue: EventQueue) {
            self.sizeBytes += queue.sizeBytes
            self.largest.insert(queue, at: self.largest.count { $0.sizeBytes >= queue.sizeBytes })
            if self.largest.count > EventQuota.queuesPerStep { self.largest.removeLast() }
        }
    }

    private let lead: LeaderContext
    /// The owners whose drops this leader has logged.
    private var logged: Set<OwnerID> = []

    init(_ lead: LeaderContext) { self.lead = lead }

    func defaultPause() -> Duration { .seconds(5) }

    mutating func step() async throws(StoreError) -> Duration? {
        var backlogs: [OwnerID: Backlog] = [:]
        var page: [EventQueue] = []
        repeat {
            let last = page.last?.id
            page =
                try await self.lead.read { (view) throws(StoreError) in
                    try EventQueue.all(after: last, limit: Self.queuesPerPage, in: view)
                } ?? []
            for queue in page { backlogs[queue.owner, default: Backlog()].add(queue) }
        } while page.count == Self.queuesPerPage
        var pause: Duration?
        for (owner, backlog) in backlogs.sorted(by: { $0.key < $1.key })
        where backlog.sizeBytes > Self.minBytes {
            guard let quota = await self.quota(of: owner), backlog.sizeBytes > quota else {
                continue
            }
            if self.logged.insert(owner).inserted {
                self.lead.logger.warning(
                    "undelivered bucket events exceed a quota; dropping the oldest",
                    ["owner": owner.text])
            }
            // A target that keeps up has a short queue, and loses nothing.
            for queue in backlog.largest where queue.sizeBytes > backlog.largest[0].sizeBytes / 2 {
                try await self.dropBatch(of: queue.id)
            }
            pause = Self.busyPause
        }
        return pause
    }

    /// Returns `nil` if the owner has no quota, or it can't be read now.
    private func quota(of owner: OwnerID) async -> UInt64? {
        guard let user = UserName(owner.text) else { return nil }
        let deadline = self.lead.now + Self.timeout
        do {
            return try await self.lead.cluster.ownDrive(of: user, deadline: deadline)?.row
                .quotaBytes
        } catch { return nil }
    }

    private func dropBatch(of id: EventQueue.ID) async throws(StoreError) {
        let events = try await self.lead.read { (view) throws(StoreError) in
            try EventQueue.nextBatch(of: id, in: view).map(\.id)
        }
        guard let events, await self.lead.propose([AnyCommand(RemoveEvents(events, of: id))]) != nil
        else { return }
        self.lead.reports.events.discarded.add(UInt64(events.count))
    }
}
