import IORuntime
import Primitives
import Synchronization

/// The deliveries or other items that a group's leader is serving, each in one task. Their
/// holders, who are users or owners, take turns.
package final class DeliveryPermits<ID: Hashable & Sendable, Holder: Hashable & Sendable>: Sendable
{
    private struct State {
        var running: [ID: Holder] = [:]
        /// Each holder's permits, and the number of their last turn. The least goes first.
        var holders: [Holder: (held: Int, turn: Int)] = [:]
        var turn = 0

        subscript(holder: Holder) -> (held: Int, turn: Int) { self.holders[holder] ?? (0, 0) }
    }

    /// Beyond this number, the holders that neither have a permit nor wait for one are forgotten.
    private static var maxHolders: Int { 4_096 }

    private let capacity: Int
    /// Further permits, for holders who have none.
    private let reserve: Int
    private let maxPerHolder: Int
    private let state = Mutex(State())

    package init(capacity: Int = 64, reserve: Int = 64, maxPerHolder: Int) {
        self.capacity = capacity
        self.reserve = reserve
        self.maxPerHolder = maxPerHolder
    }

    var running: Set<ID> { self.state.withLock { Set($0.running.keys) } }

    /// Gives the free permits to items that have none, and returns those. Each permit goes to the
    /// first item of the holder who has the fewest, or among equals, who has waited longest.
    package func take<Item>(_ due: [Item], key: (Item) -> (ID, Holder)) -> [Item] {
        let keys = due.map(key)
        let granted = self.state.withLock { state in
            if state.holders.count > Self.maxHolders {
                let waiting = Set(keys.map { $0.1 })
                state.holders = state.holders.filter {
                    $0.value.held > 0 || waiting.contains($0.key)
                }
            }
            let idle = keys.indices.filter { state.running[keys[$0].0] == nil }
            let turns = Dictionary(grouping: idle) { keys[$0].1 }.flatMap { holder, indices in
                let (held, turn) = state[holder]
                return zip(held..<self.maxPerHolder, indices).map { ($0, turn, $1) }
            }
            var granted: [Int] = []
            for (held, _, index) in turns.sorted(by: <) {
                let limit = self.capacity + (held == 0 ? self.reserve : 0)
                guard state.running.count < limit else { break }
                let (id, holder) = keys[index]
                state.turn += 1
                state.running[id] = holder
                state.holders[holder] = (held + 1, state.turn)
                granted.append(index)
            }
            return granted
        }
        return granted.map { due[$0] }
    }

    package func release(_ id: ID) {
        self.state.withLock { state in
            guard let holder = state.running.removeValue(forKey: id) else { return }
            state.holders[holder]?.held -= 1
        }
    }
}

/// When to repeat a failed delivery. The pause doubles with each failure. Unlike with a
/// `Backoff`, its limit may change from one failure to the next.
package struct DeliveryRetry: Sendable {
    package let time: Instant
    private let pause: Duration

    package init(after last: DeliveryRetry?, pauses: ClosedRange<Duration>, at now: Instant) {
        self.pause = last.map { min($0.pause * 2, pauses.upperBound) } ?? pauses.lowerBound
        self.time = now + self.pause
    }

    /// Returns whether the retry is so late that its message is probably gone.
    func isAbandoned(at now: Instant) -> Bool { now > self.time + .seconds(600) }
}
