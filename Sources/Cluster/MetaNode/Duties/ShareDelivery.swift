import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Delivers this group's share notices and notifications to the recipients' groups. Whatever fails
/// stays queued for the next step.
struct ShareDelivery: LeaderDuty {
    static let name = "share delivery"
    private let lead: LeaderContext
    /// The recipients' slots that failed in this step. One unavailable group must not block the
    /// others.
    private var silent: Set<Slot> = []

    private static let pause: Duration = .milliseconds(500)
    private static let rowsPerStep = 64
    /// The number of a team's members that are notified at once.
    private static let maxConcurrency = 64
    private static let timeout: Duration = .seconds(5)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        let queued = try await self.lead.read { (view) throws(StoreError) in
            (
                try view.shareNotices(limit: Self.rowsPerStep),
                try view.queuedNotifications(limit: Self.rowsPerStep)
            )
        }
        guard let (notices, notifications) = queued else { return nil }
        self.silent = []
        for notice in notices where !self.silent.contains(notice.recipient.slot) {
            do throws(ClusterError) {
                try await self.lead.cluster.deliver(notice, deadline: self.deadline)
            } catch { self.failed(notice.recipient, error) }
        }
        for notification in notifications where !self.silent.contains(notification.recipient.slot) {
            do throws(ClusterError) {
                try await self.deliver(notification)
            } catch { self.failed(notification.recipient, error) }
        }
        return nil
    }

    private var deadline: Instant { self.lead.now + Self.timeout }

    private mutating func failed(_ recipient: UserName, _ error: ClusterError) {
        self.silent.insert(recipient.slot)
        self.lead.logger.warning(
            "cannot deliver a share notice or notification; will retry",
            ["user": "\(recipient)", "reason": "\(error)"])
    }

    private func deliver(_ notification: UserNotification) async throws(ClusterError) {
        let cluster = self.lead.cluster
        let query = TeamQuery(notification.recipient)
        let team = try await cluster.query(query, deadline: self.deadline).found
        // Members aren't told what they did themselves.
        let users =
            team?.members.map(\.user).filter { notification.actors != [$0.text] }
            ?? [notification.recipient]
        for start in stride(from: 0, to: users.count, by: Self.maxConcurrency) {
            let deadline = self.deadline
            let failure = await withTaskGroup(of: ClusterError?.self) { group in
                for user in users[start...].prefix(Self.maxConcurrency) {
                    group.addTask {
                        do throws(ClusterError) {
                            let record = RecordNotification(notification, for: user)
                            _ = try await cluster.submit(record, deadline: deadline)
                            return nil
                        } catch { return error }
                    }
                }
                var first: ClusterError?
                for await failure in group { first = first ?? failure }
                return first
            }
            if let failure { throw failure }
        }
        _ = try await cluster.submit(ConfirmNotification(notification), deadline: self.deadline)
    }
}
