import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// A request that has no answer yet, because it waits for something to happen.
///
/// Nothing is left of the work on it, and the connection rests. When the wait is over, the responder answers the request
/// from the beginning. So 20,000 requests can wait, and a client that goes away leaves nothing behind.
package final class HeldRequest: Sendable {
    private enum Phase {
        /// A responder works on it.
        case answering
        case waiting
        case answered
    }

    private struct State {
        var phase = Phase.answering
        /// It was woken while a responder worked on it.
        var isDue = false
        var release: (@Sendable () -> Void)?
        var answer: (@Sendable () -> Void)?
        var waiter: UnsafeContinuation<Void, Never>?
    }

    /// When it is answered at the latest.
    package let limit: Instant
    let head: RequestHead
    private let state = Mutex(State())

    init(_ head: RequestHead, until limit: Instant) {
        self.head = head
        self.limit = limit
    }

    /// Has something done once, as soon as the request waits no longer.
    package func whenOver(_ release: @escaping @Sendable () -> Void) {
        self.state.withLock { $0.release = release }
    }

    /// Has the request answered. From any thread, and at any time.
    package func wake() {
        let work = self.state.withLock { state -> [(@Sendable () -> Void)?] in
            guard case .waiting = state.phase else {
                state.isDue = true
                return []
            }
            state.phase = .answering
            return [state.release.take(), state.answer]
        }
        for act in work { act?() }
    }

    // MARK: For the server

    /// The responder has returned, and the request waits.
    ///
    /// - Parameter answer: has the request answered beside the task that waits for the client.
    func rest(answer: @escaping @Sendable () -> Void) {
        let isDue = self.state.withLock { state in
            state.phase = .waiting
            state.answer = answer
            defer { state.isDue = false }
            return state.isDue
        }
        self.resumeWaiter()
        if isDue { self.wake() }
    }

    func answered() {
        self.state.withLock { state in
            state.phase = .answered
            state.answer = nil
        }
        self.resumeWaiter()
    }

    private func resumeWaiter() {
        self.state.withLock { $0.waiter.take() }?.resume()
    }

    /// Takes the request over. False if it was answered meanwhile.
    func take() async -> Bool {
        while true {
            let (phase, release) = self.state.withLock {
                state -> (Phase, (@Sendable () -> Void)?) in
                guard case .waiting = state.phase else { return (state.phase, nil) }
                state.phase = .answering
                state.answer = nil
                return (.waiting, state.release.take())
            }
            release?()
            switch phase {
            case .waiting: return true
            case .answered: return false
            case .answering: await self.settled()
            }
        }
    }

    /// Returns when no responder works on the request.
    private func settled() async {
        await withUnsafeContinuation { (waiter: UnsafeContinuation<Void, Never>) in
            let isSettled = self.state.withLock { state in
                guard case .answering = state.phase else { return true }
                state.waiter = waiter
                return false
            }
            if isSettled { waiter.resume() }
        }
    }
}
