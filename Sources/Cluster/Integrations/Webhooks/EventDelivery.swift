import Catalog
import Cryptography
import Health
import IORuntime
import MetaNode
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Sends the events of the group's buckets, at least once. See ops/design/webhooks.md.
struct EventDelivery: DeliveryQueue {
    static let name = "bucket events"
    static let policy = DeliveryPolicy(
        capacity: 4, reserve: 4, maxPerHolder: 4, retryPauses: .seconds(1) ... .seconds(60),
        rotates: true, dependsOnTime: true)
    private static let queuesPerStep = 1_024
    private static let requestsPerQueue = 8
    /// After this long, a queue begins no more requests, and gives up its permit.
    private static let turn: Duration = .seconds(5)

    private typealias Outcome = (sent: [VersionID], error: DeliveryError?)

    /// A position in a queue. It moves past events that fail, so that they delay only their own
    /// keys. It returns to them after it has passed all that waited when it began, and a pause.
    private struct Cursor {
        /// How many of those are ahead. While writes outrun the target, the end is never reached.
        var remainingCount: UInt64
        var last: VersionID?
        /// The hashes of the keys that have a failed event.
        var failedKeys: Set<UInt64> = []
        var error: DeliveryError?
        var retry: DeliveryRetry?
        /// The queue's row when the end was last reached. Until it changes, no event is new.
        var end: EventQueue?

        func skips(_ event: BucketEvent) -> Bool {
            self.failedKeys.contains(StableHash.of(event.key.utf8))
        }

        func mustRewind(at now: Instant) -> Bool {
            self.remainingCount == 0 && (self.retry?.time ?? now) <= now
        }
    }

    /// The cursors of the queues that have failed events.
    private final class Cursors: Sendable {
        let byQueue = Mutex<[EventQueue.ID: Cursor]>([:])
    }

    /// One pass over the group's queues, which may take several steps.
    private struct Pass {
        var last: EventQueue.ID?
        var nonEmpty: Set<EventQueue.ID> = []
        var report = NodeReport.Outbox()
        /// The report names a failing queue, or else one with drops, or else the oldest.
        var worst: (rank: Int, seconds: UInt64) = (0, 0)

        mutating func add(_ queue: EventQueue, error: String?, at time: Timestamp) {
            let seconds =
                queue.count == 0 ? 0 : UInt64(clamping: time.seconds - queue.oldest.seconds)
            if queue.count > 0 { self.nonEmpty.insert(queue.id) }
            self.report.length += queue.count
            self.report.dropped += queue.dropped
            self.report.oldestSeconds = max(self.report.oldestSeconds, seconds)
            let rank = error != nil ? 2 : queue.dropped > 0 ? 1 : 0
            guard (rank, seconds) > self.worst else { return }
            self.worst = (rank, seconds)
            self.report.lastError = NodeReport.text(
                "\(queue.id.bucket) to \(queue.id.target.text): \(error ?? "it fell behind")")
        }
    }

    private let lead: LeaderContext
    private let integrations: Integrations
    private let cursors = Cursors()
    private var pass = Pass()

    init(_ lead: LeaderContext, _ integrations: Integrations) {
        self.lead = lead
        self.integrations = integrations
    }

    func end() { self.lead.reports.eventBacklogs.withLock { $0[self.lead.group] = nil } }

    func key(of queue: EventQueue) -> (id: EventQueue.ID, holder: String, target: String) {
        (queue.id, queue.owner.text, queue.id.target.text)
    }

    mutating func nextPage(errors: [EventQueue.ID: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<EventQueue>
    {
        let lead = self.lead
        let last = self.pass.last
        let found = try await lead.read { (view) throws(StoreError) in
            try EventQueue.all(after: last, limit: Self.queuesPerStep, in: view)
        }
        guard let queues = found, let time = lead.time else { return DeliveryPage() }
        var due: [EventQueue] = []
        for queue in queues {
            let cursor = self.cursor(of: queue)
            self.pass.add(queue, error: (errors[queue.id] ?? cursor.error)?.description, at: time)
            if queue.count > 0, cursor.end != queue || cursor.mustRewind(at: lead.now) {
                due.append(queue)
            }
        }
        self.pass.last = queues.last?.id
        if queues.count < Self.queuesPerStep {
            let pass = self.pass
            lead.reports.eventBacklogs.withLock { $0[lead.group] = pass.report }
            self.cursors.byQueue.withLock { all in
                all = all.filter { pass.nonEmpty.contains($0.key) }
            }
            self.pass = Pass()
        }
        return DeliveryPage(items: due, hasMore: self.pass.last != nil)
    }

    func deliver(_ queue: EventQueue) async throws {
        try await TenantContext(.user(queue.owner.text)).run { try await self.takeTurn(queue) }
    }

    /// Sends batches until the queue ends, the target fails, or the turn is over.
    private func takeTurn(_ queue: EventQueue) async throws {
        let lead = self.lead
        let end = lead.now + Self.turn
        let config = try await self.integrations.unlock(.bucketEvents, on: lead.meta, deadline: end)
        let target = try WebhookReceiver.targets(in: config).first { $0.name == queue.id.target }
        guard let receiver = target?.receiver else {
            // The target may be back by the next batch, which therefore needs a new turn.
            let events = try await self.batch(of: queue.id, after: nil)
            _ = try await lead.submit(RemoveEvents(events.map(\.id), of: queue.id))
            lead.reports.events.discarded.add(UInt64(events.count))
            return
        }
        var cursor = self.cursor(of: queue)
        if cursor.mustRewind(at: lead.now) {
            cursor = Cursor(remainingCount: queue.count, retry: cursor.retry)
        }
        var hasSent = false
        while lead.now < end, await lead.isLeading {
            let events = try await self.batch(of: queue.id, after: cursor.last)
            let (sent, failure) = await self.send(
                events, of: queue.id, to: receiver, until: end, &cursor)
            if !sent.isEmpty {
                _ = try await lead.submit(RemoveEvents(sent, of: queue.id))
                hasSent = true
            }
            // The turn may have ended before some of the events were tried.
            let tried = events.prefix { sent.contains($0.id) || cursor.skips($0) }
            cursor.last = tried.last?.id ?? cursor.last
            let isAtEnd = tried.count == events.count && events.count < RemoveEvents.maxEvents
            let ahead = cursor.remainingCount
            cursor.remainingCount = isAtEnd ? 0 : ahead - min(ahead, UInt64(tried.count))
            if ahead > 0, cursor.remainingCount == 0 {
                // Each pass repeats every rejected key, so many of them need a longer pause.
                let rejectedCount = cursor.error?.isRejection == true ? cursor.failedKeys.count : 0
                let usual = Self.policy.retryPauses
                let longest = max(usual.upperBound, Duration.seconds(min(rejectedCount, 15 * 60)))
                cursor.retry = DeliveryRetry(
                    after: cursor.retry, pauses: usual.lowerBound...longest, at: lead.now)
            }
            if isAtEnd { cursor.end = queue }
            self.cursors.byQueue.withLock { [cursor] in
                $0[queue.id] = cursor.error == nil ? nil : cursor
            }
            if let failure, !hasSent { throw failure }
            if isAtEnd || failure != nil { return }
        }
    }

    private func cursor(of queue: EventQueue) -> Cursor {
        self.cursors.byQueue.withLock { $0[queue.id] } ?? Cursor(remainingCount: queue.count)
    }

    private func batch(of id: EventQueue.ID, after last: VersionID?) async throws -> [BucketEvent] {
        try await self.lead.read { (view) throws(StoreError) in
            try EventQueue.nextBatch(of: id, after: last, in: view)
        } ?? []
    }

    /// Sends the events of different keys concurrently, and those of one key in order. Notes every
    /// error in the cursor, but returns only a failure of the target.
    private func send(
        _ events: [BucketEvent], of queue: EventQueue.ID, to receiver: WebhookReceiver,
        until end: Instant, _ cursor: inout Cursor
    ) async -> Outcome {
        let chains = Dictionary(grouping: events.filter { !cursor.skips($0) }, by: \.key).values
            .sorted { $0[0].id < $1[0].id }
        let outcomes = await chains.concurrentMap(limit: Self.requestsPerQueue) {
            await self.send(inOrder: $0, of: queue, to: receiver, until: end)
        }
        for (chain, outcome) in zip(chains, outcomes) where outcome.error != nil {
            cursor.failedKeys.insert(StableHash.of(chain[0].key.utf8))
            cursor.error = outcome.error
        }
        return (
            outcomes.flatMap { $0.sent }, outcomes.compactMap { $0.error }.last { !$0.isRejection }
        )
    }

    private func send(
        inOrder events: [BucketEvent], of queue: EventQueue.ID, to receiver: WebhookReceiver,
        until end: Instant
    ) async -> Outcome {
        var sent: [VersionID] = []
        for event in events where self.lead.now < end {
            // A repeated delivery has the same ID, so that the receiver can discard duplicates.
            let hash = SHA256.hash(Array("\(queue.bucket) \(queue.target.text) \(event.id)".utf8))
            let error = await receiver.deliver(
                event.body(in: queue.bucket), id: "msg_" + Hex.encode(Array(hash.prefix(16))),
                at: self.lead.time)
            (error == nil ? self.lead.reports.events.delivered : self.lead.reports.events.failed)
                .add()
            guard error == nil else { return (sent, error) }
            sent.append(event.id)
        }
        return (sent, nil)
    }
}
