import IORuntime
import Primitives
import Synchronization

/// The webhooks, event queues or mails that a group's leader is serving, each in one task. No
/// holder, who is a user or a target, can take all slots.
package final class DeliverySlots<ID: Hashable & Sendable, Holder: Equatable & Sendable>: Sendable {
    private let capacity: Int
    /// Further slots, for holders who have none.
    private let reserve: Int
    private let maxPerHolder: Int
    private let holders = Mutex<[ID: Holder]>([:])

    package init(capacity: Int = 64, reserve: Int = 64, maxPerHolder: Int) {
        (self.capacity, self.reserve, self.maxPerHolder) = (capacity, reserve, maxPerHolder)
    }

    func contains(_ id: ID) -> Bool { self.holders.withLock { $0[id] != nil } }

    /// Starts a task for each item that gets a slot.
    func start<Item: Sendable>(
        _ due: [Item], on lead: LeaderContext, key: (Item) -> (ID, Holder),
        serve: @escaping @Sendable (Item) async -> Void
    ) {
        guard !due.isEmpty else { return }
        // From a random place, so that none waits for a slot indefinitely.
        let start = lead.environment.randomBytes(2).reduce(0) { $0 << 8 | Int($1) } % due.count
        for item in due[start...] + due[..<start] {
            let (id, holder) = key(item)
            guard self.take(id, of: holder) else { continue }
            lead.spawn {
                await serve(item)
                self.release(id)
            }
        }
    }

    /// Takes a slot, unless the ID has one already or must wait.
    package func take(_ id: ID, of holder: Holder) -> Bool {
        self.holders.withLock { holders in
            let held = holders.values.count { $0 == holder }
            let limit = self.capacity + (held == 0 ? self.reserve : 0)
            guard holders[id] == nil, holders.count < limit, held < self.maxPerHolder else {
                return false
            }
            holders[id] = holder
            return true
        }
    }

    package func release(_ id: ID) { self.holders.withLock { $0[id] = nil } }
}

/// When to repeat a failed delivery. The pause doubles with each failure.
struct DeliveryRetry {
    let time: Instant
    private let pause: Duration

    init(after last: DeliveryRetry?, pauses: ClosedRange<Duration>, at now: Instant) {
        self.pause = last.map { min($0.pause * 2, pauses.upperBound) } ?? pauses.lowerBound
        self.time = now + self.pause
    }
}
