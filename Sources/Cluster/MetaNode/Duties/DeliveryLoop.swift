import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Messages that wait in a group's rows until its leader has delivered them.
package protocol DeliveryQueue: Sendable {
    associatedtype ID: Hashable & Sendable
    /// What one task delivers: a message, or several that must stay in order.
    associatedtype Item: Sendable

    static var name: String { get }
    static var policy: DeliveryPolicy { get }

    /// Reads the next items that are due, including those that are running or await a retry.
    ///
    /// - Parameter errors: Why the last attempts of items failed.
    mutating func nextPage(errors: [ID: DeliveryError]) async throws(StoreError) -> DeliveryPage<
        Item
    >

    /// Returns an item's ID, whose turn it uses, and which target's permit it occupies.
    func key(of item: Item) -> (id: ID, holder: String, target: String)

    /// Sends messages, and deletes their rows.
    ///
    /// - Throws: If the item must be retried after a pause. Any error other than a `DeliveryError`
    ///   counts as `.targetFailed`.
    func deliver(_ item: Item) async throws

    /// Called once when the leadership ends.
    func end()
}

extension DeliveryQueue {
    package func end() {}
}

/// The `DeliveryPermits` of each of a queue's targets, and the pauses after failures.
@Memberwise package struct DeliveryPolicy: Sendable {
    package let capacity: Int
    package let reserve: Int
    package let maxPerHolder: Int
    package let retryPauses: ClosedRange<Duration>
    /// Whether to begin at a random item, so that one that is always due can't starve the others.
    package private(set) var rotates = false
    /// Whether time alone can make an item due. If not, an empty queue is read again only after the
    /// group has applied another entry.
    package private(set) var dependsOnTime = false
}

@Memberwise package struct DeliveryPage<Item: Sendable>: Sendable {
    package var items: [Item] = []
    /// Whether the queue may have other pages.
    package var hasMore = false
    /// The shortest pause before the next page is read.
    package var pause: Duration = .milliseconds(100)
}

/// Why a message wasn't delivered.
package enum DeliveryError: Error, CustomStringConvertible {
    /// The target refused this message, and may accept others.
    case rejected(String)
    /// The target is unreachable, overloaded or misconfigured, so other messages would fail too.
    case targetFailed(String)

    package var isRejection: Bool { if case .rejected = self { true } else { false } }

    package var description: String {
        switch self {
        case .rejected(let reason), .targetFailed(let reason): reason
        }
    }
}

/// Delivers a queue's messages at least once.
///
/// A step only starts tasks, so a target that hangs delays no other. Failures are kept in memory:
/// they add nothing to the log, and the next leader tries everything again.
struct DeliveryLoop<Queue: DeliveryQueue>: LeaderDuty {
    static var name: String { Queue.name }

    private final class Failures: Sendable {
        let byID = Mutex<[Queue.ID: Failure]>([:])
    }

    private struct Failure: Sendable {
        let error: DeliveryError
        let retry: DeliveryRetry
    }

    private let lead: LeaderContext
    private var queue: Queue
    private var permits: [String: DeliveryPermits<Queue.ID, String>] = [:]
    private let failures = Failures()
    /// The applied index at which the whole queue was found empty.
    private var emptyAt: LogIndex?

    init(_ queue: Queue, _ lead: LeaderContext) {
        self.lead = lead
        self.queue = queue
    }

    func defaultPause() -> Duration { .milliseconds(500) }

    func end() async { self.queue.end() }

    mutating func step() async throws(StoreError) -> Duration? {
        let applied = self.lead.state?.feed.through
        guard Queue.policy.dependsOnTime || applied != self.emptyAt else { return nil }
        // Before the page is read, or an item that finishes meanwhile would be delivered again.
        let running = Set(self.permits.values.flatMap { $0.running })
        let now = self.lead.now
        let failures = self.failures.byID.withLock { all in
            all = all.filter { !$0.value.retry.isAbandoned(at: now) }
            return all
        }
        let page = try await self.queue.nextPage(errors: failures.mapValues { $0.error })
        if page.items.isEmpty, !page.hasMore {
            self.emptyAt = applied
            // Someone else has removed the messages that failed. Their errors would slow the scan.
            if !Queue.policy.dependsOnTime { self.failures.byID.withLock { $0 = [:] } }
        }
        var ready: [String: [Queue.Item]] = [:]
        for item in page.items {
            let (id, _, target) = self.queue.key(of: item)
            guard !running.contains(id), (failures[id]?.retry.time ?? now) <= now else { continue }
            ready[target, default: []].append(item)
        }
        for (target, items) in ready.sorted(by: { $0.key < $1.key }) {
            self.start(items, at: target)
        }
        let isBusy = page.hasMore || !ready.isEmpty || !running.isEmpty
        return isBusy ? page.pause : max(page.pause, self.defaultPause())
    }

    /// Starts a task for each item that gets one of the target's permits.
    private mutating func start(_ items: [Queue.Item], at target: String) {
        let policy = Queue.policy
        let permits =
            self.permits[target]
            ?? DeliveryPermits(
                capacity: policy.capacity, reserve: policy.reserve,
                maxPerHolder: policy.maxPerHolder)
        self.permits[target] = permits
        let random = policy.rotates ? self.lead.environment.randomBytes(2) : []
        let first = random.reduce(0) { $0 << 8 | Int($1) } % items.count
        let keyed = (items[first...] + items[..<first]).map { (self.queue.key(of: $0), $0) }
        for (key, item) in permits.take(keyed, key: { ($0.0.id, $0.0.holder) }) {
            self.lead.spawn { [self] in
                await self.attempt(item, key.id)
                permits.release(key.id)
            }
        }
    }

    private func attempt(_ item: Queue.Item, _ id: Queue.ID) async {
        do {
            try await self.queue.deliver(item)
            self.failures.byID.withLock { $0[id] = nil }
        } catch {
            let last = self.failures.byID.withLock { $0[id]?.retry }
            let failure = Failure(
                error: error as? DeliveryError ?? .targetFailed("\(error)"),
                retry: DeliveryRetry(
                    after: last, pauses: Queue.policy.retryPauses, at: self.lead.now))
            self.failures.byID.withLock { $0[id] = failure }
            guard last == nil, !failure.error.isRejection else { return }
            self.lead.logger.warning(
                "cannot deliver a message; will retry", ["duty": Self.name, "reason": "\(error)"])
        }
    }
}
