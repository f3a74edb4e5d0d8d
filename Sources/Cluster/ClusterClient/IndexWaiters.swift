import IORuntime
import Primitives
import Synchronization

/// Lets tasks wait until a log index has been reached.
package final class IndexWaiters: Sendable {
    /// The maximum number of waiters. Further waits return `false` at once.
    package static let maxWaiters = 4_096

    private struct Waiter: Sendable {
        let waiterID: UInt64
        let index: LogIndex
        let answer: UnsafeContinuation<Bool, Never>
    }

    private struct State: Sendable {
        var reached: LogIndex?
        var waiting: [Waiter] = []
        var lastWaiterID: UInt64 = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// The highest index reached, or `nil` if none is known yet.
    package var reached: LogIndex? { self.state.withLock { $0.reached } }

    /// Advances to `index` and resumes its waiters. A lower index is ignored.
    package func reached(_ index: LogIndex) {
        let done = self.state.withLock { state -> [Waiter] in
            if let reached = state.reached, reached >= index { return [] }
            state.reached = index
            guard !state.waiting.isEmpty else { return [] }
            let done = state.waiting.filter { $0.index <= index }
            state.waiting.removeAll { $0.index <= index }
            return done
        }
        for waiter in done { waiter.answer.resume(returning: true) }
    }

    /// Waits for `index`. Returns `false` on timeout or cancellation.
    package func wait(
        for index: LogIndex, atMost span: Duration, on loop: any EventLoop
    ) async -> Bool {
        if let reached = self.reached, reached >= index { return true }
        let waiterID = self.state.withLock { state in
            state.lastWaiterID += 1
            return state.lastWaiterID
        }
        let deadline = loop.now + span
        let timer = loop.spawn {
            do { try await loop.sleep(for: span) } catch { return }
            self.giveUp(waiterID)
        }
        defer { timer.cancel() }
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { answer in
                let waiter = Waiter(waiterID: waiterID, index: index, answer: answer)
                if let known = self.begin(waiter) { answer.resume(returning: known) }
                // `onCancel` or the timer may have run before the waiter existed.
                if Task.isCancelled || loop.now >= deadline { self.giveUp(waiterID) }
            }
        } onCancel: {
            self.giveUp(waiterID)
        }
    }

    /// Registers a waiter, or returns its result if it need not or cannot wait.
    private func begin(_ waiter: Waiter) -> Bool? {
        self.state.withLock { state in
            if let reached = state.reached, reached >= waiter.index { return true }
            guard state.waiting.count < Self.maxWaiters else { return false }
            state.waiting.append(waiter)
            return nil
        }
    }

    private func giveUp(_ waiterID: UInt64) {
        let waiter = self.state.withLock { state -> Waiter? in
            guard let place = state.waiting.firstIndex(where: { $0.waiterID == waiterID }) else {
                return nil
            }
            return state.waiting.remove(at: place)
        }
        waiter?.answer.resume(returning: false)
    }
}
