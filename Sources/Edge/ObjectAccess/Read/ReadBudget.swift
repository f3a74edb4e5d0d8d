import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Limits the plaintext that readers have fetched but not yet sent.
///
/// Part of the budget is reserved for single frames. A reader that can't reserve a block continues
/// one frame at a time, so only a bounded number of stalled readers can hold a whole block, and
/// they don't block the others. The block cache shrinks by what readers hold, so the total
/// plaintext stays within the cache's capacity.
package final class ReadBudget: Sendable {
    /// The share of the budget reserved for single frames, in thirds.
    private static let thirdsForFrames = 2

    private struct Waiter {
        let number: UInt64
        let bytes: Int
        let continuation: UnsafeContinuation<Bool, Never>
    }

    private struct State {
        var heldBytes = 0
        /// In arrival order, so that no reader starves.
        var waiting: [Waiter] = []
        var lastNumber: UInt64 = 0
    }

    private let totalBytes: Int
    private let blockBytes: Int
    private let state = Mutex(State())
    private let cache: BlockCache
    private let counters: ReadCounters

    package init(totalBytes: Int, cache: BlockCache, counters: ReadCounters) {
        invariant(
            totalBytes >= 3 * BlockCache.blockBytes, "the read budget fits at least one block")
        self.totalBytes = totalBytes
        self.blockBytes = totalBytes - totalBytes / 3 * Self.thirdsForFrames
        self.cache = cache
        self.counters = counters
    }

    package var heldBytes: Int { self.state.withLock { $0.heldBytes } }

    /// Whether readers hold so much that others will soon be limited to single frames.
    package var isLowOnMemory: Bool { self.heldBytes > self.blockBytes / 4 * 3 }

    /// Reserves up to a block without waiting, or returns `nil` if that would use the memory
    /// reserved for single frames.
    func tryAcquire(_ bytes: Int) -> ReadReservation? {
        let isTaken = self.state.withLock { state in
            guard state.waiting.isEmpty, state.heldBytes + bytes <= self.blockBytes else {
                return false
            }
            state.heldBytes += bytes
            return true
        }
        guard isTaken else { return nil }
        self.cache.reserve(by: bytes)
        return ReadReservation(of: self, bytes)
    }

    /// Reserves one frame. Returns `nil` if the deadline passes or the task is cancelled first.
    func acquireFrame(by deadline: Instant, on loop: any EventLoop) async -> ReadReservation? {
        let bytes = SealedLayout.frameBytes
        let number = self.state.withLock { state -> UInt64 in
            state.lastNumber += 1
            return state.lastNumber
        }
        let isTaken = await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                self.wait(
                    Waiter(number: number, bytes: bytes, continuation: continuation),
                    until: deadline, on: loop)
                if Task.isCancelled { self.endWait(number) }
            }
        } onCancel: {
            self.endWait(number)
        }
        guard isTaken else {
            self.counters.readsStarved.add()
            return nil
        }
        self.cache.reserve(by: bytes)
        return ReadReservation(of: self, bytes)
    }

    private func wait(_ waiter: Waiter, until deadline: Instant, on loop: any EventLoop) {
        let isTaken = self.state.withLock { state -> Bool in
            if state.waiting.isEmpty, state.heldBytes + waiter.bytes <= self.totalBytes {
                state.heldBytes += waiter.bytes
                return true
            }
            state.waiting.append(waiter)
            return false
        }
        if isTaken { return waiter.continuation.resume(returning: true) }
        let number = waiter.number
        loop.spawn { [weak self] in
            do { try await loop.sleep(for: deadline - loop.now) } catch {}
            self?.endWait(number)
        }
    }

    private func endWait(_ number: UInt64) {
        let waiter = self.state.withLock { state -> Waiter? in
            guard let place = state.waiting.firstIndex(where: { $0.number == number }) else {
                return nil
            }
            return state.waiting.remove(at: place)
        }
        waiter?.continuation.resume(returning: false)
    }

    fileprivate func release(_ bytes: Int) {
        let woken = self.state.withLock { state -> [Waiter] in
            state.heldBytes -= bytes
            var woken: [Waiter] = []
            while let first = state.waiting.first,
                state.heldBytes + first.bytes <= self.totalBytes
            {
                state.heldBytes += first.bytes
                woken.append(state.waiting.removeFirst())
            }
            return woken
        }
        self.cache.reserve(by: -bytes)
        for waiter in woken { waiter.continuation.resume(returning: true) }
    }
}

/// Memory reserved from the budget, until `release` or deinit.
final class ReadReservation: Sendable {
    private let budget: ReadBudget
    private let bytes: Atomic<Int>

    fileprivate init(of budget: ReadBudget, _ bytes: Int) {
        self.budget = budget
        self.bytes = Atomic(bytes)
    }

    func release() {
        let bytes = self.bytes.exchange(0, ordering: .relaxed)
        if bytes > 0 { self.budget.release(bytes) }
    }

    deinit { self.release() }
}
