import IORuntime
import Primitives
import Synchronization

/// One timer for the earliest deadline of many calls. A timer per call would cost more than the
/// call itself.
package final class DeadlineTimer: Sendable {
    private let loop: any EventLoop
    private let pending = Mutex<(deadline: Instant, task: SpawnedTask)?>(nil)

    package init(loop: any EventLoop) { self.loop = loop }

    /// Ensures that `passed` is called at `deadline` or before. It must then arm the next deadline.
    /// The earliest deadline wins, so callers on different threads may arrive in any order.
    package func arm(_ deadline: Instant, passed: @escaping @Sendable () -> Void) {
        let replaced = self.pending.withLock { pending -> SpawnedTask? in
            if let pending, pending.deadline <= deadline { return nil }
            let replaced = pending?.task
            pending = (
                deadline, self.loop.spawn { await self.sleep(until: deadline, then: passed) }
            )
            return replaced
        }
        replaced?.cancel()
    }

    func disarm() { self.pending.withLock { $0.take() }?.task.cancel() }

    private func sleep(until deadline: Instant, then passed: () -> Void) async {
        do { try await self.loop.sleep(for: deadline - self.loop.now) } catch { return }
        self.pending.withLock { if $0?.deadline == deadline { $0 = nil } }
        passed()
    }
}
