import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Delivers this group's share notices to the recipients' groups.
struct ShareDelivery: DeliveryQueue {
    static let name = "share delivery"
    static let policy = DeliveryPolicy(
        capacity: 64, reserve: 16, maxPerHolder: 64, retryPauses: .milliseconds(250) ... .seconds(1)
    )
    /// The pause between pages while no delivery fails.
    fileprivate static let shortPause: Duration = .milliseconds(10)
    private static let timeout: Duration = .seconds(5)

    private let lead: LeaderContext
    private var scan = QueueScan<ShareNotice>(rowsPerPage: 64)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func nextPage(errors: [String: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<ShareNotice>
    {
        // A page begins at another drive, so that drives take turns. But while deliveries fail, no
        // row is skipped, or a page of undeliverable rows would block the rest of their drive's.
        var page = try await self.scan.next(on: self.lead) {
            (view, last, limit) throws(StoreError) in
            try view.shareNotices(after: last, skipsDrive: errors.isEmpty, limit: limit)
        }
        if errors.isEmpty { page.pause = Self.shortPause }
        return page
    }

    func key(of notice: ShareNotice) -> (id: String, holder: String, target: String) {
        let id = "\(notice.item.drive):\(notice.item.number) to \(notice.recipient)"
        return (id, notice.item.drive.text, self.lead.target(of: notice.recipient))
    }

    func deliver(_ notice: ShareNotice) async throws {
        try await self.lead.cluster.deliver(notice, deadline: self.lead.now + Self.timeout)
    }
}

/// Delivers this group's notifications. Those of one drive for one recipient stay in order.
struct NotificationDelivery: DeliveryQueue {
    static let name = "notification delivery"
    static let policy = DeliveryPolicy(
        capacity: 16, reserve: 0, maxPerHolder: 1, retryPauses: ShareDelivery.policy.retryPauses,
        rotates: true)
    /// The number of a team's members that are notified at once. A turn ends after as many.
    private static let maxConcurrency = 64
    private static let timeout: Duration = .seconds(5)

    private let lead: LeaderContext
    private var scan = QueueScan<UserNotification>(rowsPerPage: 64)
    private var deadline: Instant { self.lead.now + Self.timeout }

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func nextPage(errors: [String: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<[UserNotification]>
    {
        // Drives take turns as in `ShareDelivery`.
        var page = try await self.scan.next(on: self.lead) {
            (view, last, limit) throws(StoreError) in
            try view.queuedNotifications(after: last, skipsDrive: errors.isEmpty, limit: limit)
        }
        if errors.isEmpty { page.pause = ShareDelivery.shortPause }
        return page.batched { self.key(of: [$0]).id }
    }

    func key(of batch: [UserNotification]) -> (id: String, holder: String, target: String) {
        let first = batch[0]
        return (
            "\(first.origin) to \(first.recipient)", first.origin.text,
            self.lead.target(of: first.recipient)
        )
    }

    func deliver(_ batch: [UserNotification]) async throws {
        var recipients = 0
        for notification in batch where recipients < Self.maxConcurrency {
            recipients += try await self.send(notification)
        }
    }

    /// Returns the number of recipients.
    private func send(_ notification: UserNotification) async throws(ClusterError) -> Int {
        let cluster = self.lead.cluster
        let users = try await self.recipients(of: notification)
        for batch in users.batches(of: Self.maxConcurrency) {
            let deadline = self.deadline
            let results = await batch.concurrentResults { (user) throws(ClusterError) in
                let record = RecordNotification(notification, for: user)
                _ = try await cluster.submit(record, deadline: deadline)
            }
            for result in results { try result.get() }
        }
        _ = try await cluster.submit(ConfirmNotification(notification), deadline: self.deadline)
        return users.count
    }

    private func recipients(of notification: UserNotification) async throws(ClusterError)
        -> [UserName]
    {
        let cluster = self.lead.cluster
        if notification.kind == .virusFound || notification.kind == .releaseNeeded {
            return try await cluster.index(deadline: self.deadline).administrators().map(\.name)
        }
        guard notification.kind != .configChanged else {
            // Administrators can undo the change, so they get their own copy, which is mailed.
            let administrators = try await cluster.index(deadline: self.deadline).administrators()
            return [UserName.everyone] + administrators.map(\.name)
        }
        let query = TeamQuery(notification.recipient)
        let team = try await cluster.query(query, deadline: self.deadline).found
        return team?.members.filter { notification.concerns($0.user, as: $0.role) }.map(\.user)
            ?? [notification.recipient]
    }
}

extension LeaderContext {
    /// Each group is a target, so that an unavailable one takes no permits from the others.
    fileprivate func target(of user: UserName) -> String {
        self.cluster.group(owning: user.slot).map { "\($0)" } ?? ""
    }
}
