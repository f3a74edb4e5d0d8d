import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// A long-polling request that is waiting for an event.
///
/// While it waits, it has no responder task and no buffers. When it is woken, the responder handles
/// it again from the start. This lets 20,000 requests wait at once, and a client that disconnects
/// leaves no state behind.
public final class HeldRequest: Sendable {
    private enum Phase {
        /// A responder is handling the request.
        case answering
        case waiting
        case answered
    }

    private struct State {
        var phase = Phase.answering
        /// Whether it was woken while a responder was handling it.
        var isDue = false
        var release: (@Sendable () -> Void)?
        var answer: (@Sendable () -> Void)?
        var waiter: UnsafeContinuation<Void, Never>?
    }

    /// The deadline for the response.
    public let limit: Instant
    let head: RequestHead
    private let state = Mutex(State())

    init(_ head: RequestHead, until limit: Instant) {
        self.head = head
        self.limit = limit
    }

    /// Registers a closure that is called once, when the request stops waiting.
    public func onRelease(_ release: @escaping @Sendable () -> Void) {
        self.state.withLock { $0.release = release }
    }

    /// Resumes the request. It can be called from any thread at any time.
    public func wake() {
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

    /// Starts waiting after the responder has returned.
    ///
    /// - Parameter answer: Runs the responder, concurrently with the task that waits on the socket.
    func rest(answer: @escaping @Sendable () -> Void) {
        let isDue = self.state.withLock { state in
            state.phase = .waiting
            state.answer = answer
            defer { state.isDue = false }
            return state.isDue
        }
        self.resumeWaiter()
        // The event may have come after the responder had checked for it, but before it returned.
        // Without this, the request would miss it and wait until its deadline.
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

    /// Claims the request for the caller. Returns false if it has been answered in the meantime.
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

    /// Waits until no responder is handling the request.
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
