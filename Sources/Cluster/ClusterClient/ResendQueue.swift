import IORuntime
import Primitives
import Synchronization

/// The commands that a lost leader held, which are resent to its group one at a time. If one of
/// them crashes the next leader too, the others are not lost with it.
final class ResendQueue: Sendable {
    private struct Line: Sendable {
        var positions: [LogIndex] = []
        var last = LogIndex.zero
    }

    private let line = Mutex(Line())
    /// Reaches a position once all earlier ones have left.
    private let turns = IndexWaiters()

    /// Returns a position, which must be passed to `leave`.
    func join() -> LogIndex {
        let (position, first) = self.line.withLock { line in
            line.last = line.last.next
            line.positions.append(line.last)
            return (line.last, line.positions[0])
        }
        self.turns.reached(first)
        return position
    }

    /// Waits until a position is the first. Returns `false` on timeout or cancellation.
    func wait(for position: LogIndex, atMost span: Duration, on loop: any EventLoop) async -> Bool {
        await self.turns.wait(for: position, atMost: span, on: loop)
    }

    func leave(_ position: LogIndex) {
        let first = self.line.withLock { line in
            line.positions.removeAll { $0 == position }
            return line.positions.first
        }
        if let first { self.turns.reached(first) }
    }
}
