import Primitives

extension EpollLoop {
    /// Sleeps until the first turn of this loop at or after the deadline. Callers on other loops
    /// resume on their own.
    ///
    /// - Throws: `CancellationError` if the task is cancelled.
    public func sleep(for span: Duration) async throws {
        let deadline = self.now + span
        let sleep = Sleep()
        let wasCancelled = await withTaskCancellationHandler {
            await withUnsafeContinuation { sleeper in
                self.execute { sleep.begin(sleeper, until: deadline, on: self) }
            }
        } onCancel: {
            self.execute { sleep.cancel(on: self) }
        }
        if wasCancelled { throw CancellationError() }
    }

    /// Sleeps, ignoring cancellation.
    func pause(for span: Duration) async {
        let deadline = self.now + span
        let sleep = Sleep()
        _ = await withUnsafeContinuation { sleeper in
            self.execute { sleep.begin(sleeper, until: deadline, on: self) }
        }
    }
}

/// The state of one sleep. `@unchecked Sendable`: it is used only on its loop's thread.
private final class Sleep: TimerTarget, @unchecked Sendable {
    var timerPosition = TimerHeap.unarmed
    private var sleeper: UnsafeContinuation<Bool, Never>?
    private var isCancelled = false

    func begin(
        _ sleeper: UnsafeContinuation<Bool, Never>, until deadline: Instant, on loop: EpollLoop
    ) {
        // If the task was already cancelled, its cancellation handler has run first.
        guard !self.isCancelled else { return sleeper.resume(returning: true) }
        self.sleeper = sleeper
        loop.schedule(deadline, self)
    }

    func timerExpired(at now: Instant) { self.end(wasCancelled: false) }

    func cancel(on loop: EpollLoop) {
        self.isCancelled = true
        loop.disarm(self)
        self.end(wasCancelled: true)
    }

    private func end(wasCancelled: Bool) { self.sleeper.take()?.resume(returning: wasCancelled) }
}
