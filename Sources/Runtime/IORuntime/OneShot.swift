import Primitives
import Synchronization

/// Passes one value to one task, which may stop waiting for it.
public final class OneShot<Value: Sendable>: Sendable {
    private enum State {
        case open
        case awaited(UnsafeContinuation<Value?, Never>)
        /// The value is `nil` if the task stopped waiting first.
        case closed(Value?)
    }

    private let state = Mutex(State.open)

    public init() {}

    /// Delivers the value, unless one was delivered before or the task has stopped waiting.
    public func send(_ value: Value) { self.close(with: value) }

    /// Waits for the value, and returns `nil` on timeout or cancellation. Call it only once.
    ///
    /// - Parameters:
    ///   - loop: The caller's loop.
    ///   - isAbandoned: Ends the wait early. It is asked after each `interval`.
    public func receive(
        on loop: any EventLoop, by deadline: Instant, checkingEvery interval: Duration? = nil,
        unless isAbandoned: @escaping @Sendable () -> Bool = { false }
    ) async -> Value? {
        if case .closed(let value) = self.state.withLock({ $0 }) { return value }
        let nextCheck = { @Sendable in interval.map { min(deadline, loop.now + $0) } ?? deadline }
        let timer = loop.startTimer(at: nextCheck()) {
            if loop.now < deadline, !isAbandoned() { return nextCheck() }
            self.close(with: nil)
            return nil
        }
        defer { timer.cancel() }
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { (waiter: UnsafeContinuation<Value?, Never>) in
                let before = self.advance(to: .awaited(waiter))
                if case .closed(let value) = before { waiter.resume(returning: value) }
            }
        } onCancel: {
            self.close(with: nil)
        }
    }

    private func close(with value: Value?) {
        guard case .awaited(let waiter) = self.advance(to: .closed(value)) else { return }
        waiter.resume(returning: value)
    }

    /// Changes the state unless it is closed, and returns the previous one.
    private func advance(to next: State) -> State {
        self.state.withLock { state in
            let before = state
            if case .closed = before { return before }
            state = next
            return before
        }
    }
}
