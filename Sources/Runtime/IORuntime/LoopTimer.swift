import Primitives

/// A handle to a timer from `EventLoop.startTimer`. Releasing it doesn't cancel the timer.
public protocol LoopTimer: Sendable {
    /// Stops the timer. From another loop, its action may still run once.
    func cancel()
}

extension SpawnedTask: LoopTimer {}

extension EventLoop {
    /// The default for simulated loops, on which a timer is a task that sleeps.
    public func startTimer(
        at deadline: Instant, _ action: @escaping @Sendable () -> Instant?
    ) -> any LoopTimer {
        self.spawn {
            var next: Instant? = deadline
            while let due = next {
                do { try await self.sleep(for: due - self.now) } catch { return }
                next = action()
            }
        }
    }
}

extension EpollLoop {
    /// Starts a timer that needs no task until it expires, which few timeouts do.
    public func startTimer(
        at deadline: Instant, _ action: @escaping @Sendable () -> Instant?
    ) -> any LoopTimer {
        let timer = EpollTimer(on: self, action)
        self.execute { timer.arm(at: deadline) }
        return timer
    }
}

/// A timer in a loop's heap. `@unchecked Sendable`: its variables are used only on that thread.
private final class EpollTimer: LoopTimer, TimerTarget, @unchecked Sendable {
    var timerPosition = TimerHeap.unarmed
    private var isCancelled = false
    private let loop: EpollLoop
    private let action: @Sendable () -> Instant?

    init(on loop: EpollLoop, _ action: @escaping @Sendable () -> Instant?) {
        (self.loop, self.action) = (loop, action)
    }

    func arm(at deadline: Instant) {
        if !self.isCancelled { self.loop.schedule(deadline, self) }
    }

    /// The action queues behind the tasks that this turn's events have woken. After a pause of the
    /// process, a timeout would otherwise overtake the answer that waits in a socket.
    func timerExpired(at now: Instant) {
        self.loop.spawn {
            if !self.isCancelled, let next = self.action() { self.arm(at: next) }
        }
    }

    func cancel() {
        self.loop.execute {
            self.isCancelled = true
            self.loop.disarm(self)
        }
    }
}
