import Primitives
import Synchronization

/// A FIFO semaphore that limits how many files and parts are transferred concurrently.
final class TransferPermits: Sendable {
    private struct State {
        var heldCount = 0
        var waiting = Fifo<UnsafeContinuation<Void, Never>>()
    }

    private let limit: @Sendable () -> Int
    private let state = Mutex(State())

    /// - Parameter count: Returns the current number of permits, which is at least one.
    init(count: @escaping @Sendable () -> Int) { self.limit = count }

    var count: Int { self.limit() }

    /// Runs `work` once a permit is free. `work` must not acquire another permit.
    func holding<Value, Failure: Error>(
        _ work: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        await withUnsafeContinuation { continuation in
            self.state.withLock { $0.waiting.append(continuation) }
            self.admit()
        }
        defer {
            self.state.withLock { $0.heldCount -= 1 }
            self.admit()
        }
        return try await work()
    }

    /// Gives the free permits to those who have waited longest.
    private func admit() {
        let count = self.count
        invariant(count > 0, "there is at least one permit")
        while true {
            let next = self.state.withLock { state -> UnsafeContinuation<Void, Never>? in
                guard state.heldCount < count, let next = state.waiting.popFirst() else {
                    return nil
                }
                state.heldCount += 1
                return next
            }
            guard let next else { return }
            next.resume()
        }
    }
}
