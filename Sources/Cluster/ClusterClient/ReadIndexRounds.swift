import CachePolicy
import IORuntime
import Primitives
import Synchronization

/// Lets concurrent readers of a group share their requests for a read index.
///
/// A request that is in flight may miss a write that was acknowledged after it left. So a reader
/// joins the next *round*, which leaves at once if none is in flight (`RequestCoalescer`).
package final class ReadIndexRounds<Index: Sendable>: Sendable {
    package typealias Answer = Result<Index, ClusterError>
    package typealias Waiter = @Sendable (Answer) -> Void

    /// The timeout for one round.
    private static var timeout: Duration { .seconds(2) }

    private struct Group: Sendable {
        var rounds = RequestCoalescer<Waiter>()
        var isInFlight = false
        var lastDuration = Duration.zero
    }

    private let loop: any EventLoop
    private let groups = Mutex<[GroupID: Group]>([:])

    /// - Parameter loop: The loop on which the rounds run.
    package init(on loop: any EventLoop) { self.loop = loop }

    /// Calls `waiter` once, with the answer to a request that begins after this call.
    ///
    /// - Parameter request: Asks the group's leader by a deadline. One reader's closure may serve
    ///   any other, so all must do the same.
    package func join(
        _ group: GroupID, waiter: @escaping Waiter,
        request: @escaping @Sendable (Instant) async throws(ClusterError) -> Index
    ) {
        guard self.groups.withLock({ $0[group, default: Group()].rounds.join(waiter) }) else {
            return
        }
        self.loop.spawn {
            while self.begin(group) {
                let began = self.loop.now
                let answer: Answer
                do throws(ClusterError) {
                    answer = .success(try await request(began + Self.timeout))
                } catch { answer = .failure(error) }
                for waiter in self.end(group, after: self.loop.now - began) { waiter(answer) }
                // A sole voter answers without suspending, and this is Raft's loop.
                do { try await self.loop.sleep(for: .zero) } catch {}
            }
        }
    }

    /// Estimates for how long a new reader would wait until its round leaves.
    func delay(in group: GroupID) -> Duration {
        self.groups.withLock {
            $0[group].flatMap { $0.isInFlight ? $0.lastDuration : nil } ?? .zero
        }
    }

    private func begin(_ group: GroupID) -> Bool {
        self.groups.withLock { groups in
            let hasWaiters = groups[group]?.rounds.begin() ?? false
            groups[group]?.isInFlight = hasWaiters
            return hasWaiters
        }
    }

    private func end(_ group: GroupID, after duration: Duration) -> [Waiter] {
        self.groups.withLock { groups in
            groups[group]?.isInFlight = false
            groups[group]?.lastDuration = duration
            return groups[group]?.rounds.end() ?? []
        }
    }
}
