import IORuntime
import Primitives
import Synchronization

/// The commands that a lost leader held, which are resent to its group one at a time. If one of
/// them crashes the next leader too, the others are not lost with it.
final class ResendQueue: Sendable {
    private struct Line: Sendable {
        var tickets: [LogIndex] = []
        var last = LogIndex.zero
    }

    private let line = Mutex(Line())
    /// Reaches a ticket once all earlier ones have left.
    private let turns = IndexWaiters()

    /// Returns a ticket, which must be passed to `leave`.
    func join() -> LogIndex {
        let (ticket, first) = self.line.withLock { line in
            line.last = line.last.next
            line.tickets.append(line.last)
            return (line.last, line.tickets[0])
        }
        self.turns.reached(first)
        return ticket
    }

    /// Waits until a ticket is the first. Returns `false` on timeout or cancellation.
    func wait(for ticket: LogIndex, atMost span: Duration, on loop: any EventLoop) async -> Bool {
        await self.turns.wait(for: ticket, atMost: span, on: loop)
    }

    func leave(_ ticket: LogIndex) {
        let first = self.line.withLock { line in
            line.tickets.removeAll { $0 == ticket }
            return line.tickets.first
        }
        if let first { self.turns.reached(first) }
    }
}
