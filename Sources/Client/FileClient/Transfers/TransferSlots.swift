import Primitives
import Synchronization

/// A FIFO semaphore that limits how many files and parts are transferred concurrently.
final class TransferSlots: Sendable {
    private struct State {
        var free: Int
        var waiting = Fifo<UnsafeContinuation<Void, Never>>()
    }

    private let state: Mutex<State>

    init(count: Int) {
        invariant(count > 0, "there is at least one slot")
        self.state = Mutex(State(free: count))
    }

    /// Runs `work` once a slot is free. `work` must not acquire another slot.
    func holding<Value, Failure: Error>(
        _ work: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        await self.acquire()
        defer { self.release() }
        return try await work()
    }

    private func acquire() async {
        await withUnsafeContinuation { continuation in
            let isGranted = self.state.withLock { state in
                guard state.free == 0 else {
                    state.free -= 1
                    return true
                }
                state.waiting.append(continuation)
                return false
            }
            if isGranted { continuation.resume() }
        }
    }

    private func release() {
        let next = self.state.withLock { state -> UnsafeContinuation<Void, Never>? in
            if let next = state.waiting.popFirst() { return next }
            state.free += 1
            return nil
        }
        next?.resume()
    }
}
