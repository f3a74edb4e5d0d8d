import CLinux
import Glibc
import Primitives
import Synchronization

/// A file descriptor registered with a loop, with its readiness and waiting tasks.
///
/// It is edge-triggered: an event sets a readiness flag, and only a call that exhausts the
/// descriptor clears it. A short read or write counts as exhausting it (epoll(7), "Questions and
/// answers", 9), which saves a system call.
///
/// `@unchecked Sendable`: except for `close` and `hasEnded`, it is used only on the loop's thread.
final class Descriptor: TimerTarget, @unchecked Sendable {
    /// The bytes that a descriptor may transfer in each direction per loop turn, so that a fast
    /// peer cannot monopolize the loop.
    static let bytesPerTurn = 512 << 10
    private static let closedNumber: Int32 = -1

    enum Direction { case reading, writing }

    private enum Wake { case ready, deadlineExceeded, closed }

    private struct Side {
        var isReady: Bool
        var turn: UInt64 = 0
        var bytesLeftInTurn = 0
        var waiter: UnsafeContinuation<Wake, Never>?
        /// The waiter's deadline, or `.never` if there is no waiter.
        var deadline = Instant.never

        mutating func takeWaiter() -> UnsafeContinuation<Wake, Never>? {
            self.deadline = .never
            return self.waiter.take()
        }
    }

    let loop: EpollLoop
    /// The raw descriptor, or -1 once it is closed.
    private(set) var number: Int32
    private var token: UInt64 = 0
    private var reading = Side(isReady: false)
    private var writing: Side
    /// Whether the peer has shut down, or the descriptor has failed or is closed. No further event
    /// will arrive, so a short read must not clear readiness.
    var hasEnded: Bool { self.ended.load(ordering: .relaxed) }
    private let ended = Atomic(false)
    /// The error that broke the stream. It is saved because the kernel reports it only once.
    var failure: StreamError?
    var timerPosition = TimerHeap.unarmed

    /// Takes ownership of `number`, even on failure. Must be called on `loop`.
    init(
        adopting number: Int32, on loop: EpollLoop, isWritable: Bool = false
    ) throws(StreamError) {
        self.loop = loop
        self.number = number
        self.writing = Side(isReady: isWritable)
        do throws(StreamError) { self.token = try loop.watch(number, for: self) } catch {
            Glibc.close(number)
            throw error
        }
    }

    /// Closes the descriptor, from any thread. Waiters throw `.closed`.
    func close() {
        self.loop.execute { if let number = self.detach() { Glibc.close(number) } }
    }

    /// Acts like `close`, but returns the raw descriptor open, or `nil` if it is already closed.
    func detach() -> Int32? {
        let number = self.number
        guard number != Self.closedNumber else { return nil }
        self.loop.unwatch(self.token, number)
        self.loop.disarm(self)
        self.number = Self.closedNumber
        self.ended.store(true, ordering: .relaxed)
        self.reading.takeWaiter()?.resume(returning: .closed)
        self.writing.takeWaiter()?.resume(returning: .closed)
        return number
    }
}

// MARK: - Trying

extension Descriptor {
    /// Returns whether the descriptor is ready and has budget left in this turn.
    func mayTry(_ direction: Direction) throws(StreamError) -> Bool {
        self.loop.checkIsolated()
        guard self.number != Self.closedNumber else { throw .closed }
        return self.withSide(direction) { side in
            if side.turn != self.loop.turn {
                side.turn = self.loop.turn
                side.bytesLeftInTurn = Self.bytesPerTurn
            }
            return side.isReady && side.bytesLeftInTurn > 0
        }
    }

    /// Records that a call transferred `moved` of `wanted` bytes.
    func tried(_ direction: Direction, moved: Int, wanted: Int) {
        let mayGoOn = moved == wanted || (direction == .reading && self.hasEnded)
        self.withSide(direction) { side in
            side.isReady = mayGoOn
            side.bytesLeftInTurn -= moved
        }
    }

    /// Clears readiness until the next event.
    func wouldBlock(_ direction: Direction) { self.withSide(direction) { $0.isReady = false } }

    /// Sets readiness without an event, to force a retry.
    func assumeReady(_ direction: Direction) { self.withSide(direction) { $0.isReady = true } }

    private func withSide<Value>(_ direction: Direction, _ body: (inout Side) -> Value) -> Value {
        switch direction {
        case .reading: body(&self.reading)
        case .writing: body(&self.writing)
        }
    }
}

// MARK: - Waiting

extension Descriptor {
    /// Waits until the descriptor is ready. Each direction allows one waiter.
    func ready(_ direction: Direction, by deadline: Instant) async throws(StreamError) {
        if try self.mayTry(direction) { return }
        // It is ready, but has used up `bytesPerTurn`. No new event need come for what is already
        // there, so wait for the next turn instead.
        if self.withSide(direction, { $0.isReady }) {
            await self.loop.nextTurn()
            guard self.number != Self.closedNumber else { throw .closed }
            return
        }
        guard deadline > self.loop.turnTime else { throw .deadlineExceeded }
        let wake = await withUnsafeContinuation { self.wait(direction, $0, by: deadline) }
        switch wake {
        case .ready: return
        case .deadlineExceeded: throw .deadlineExceeded
        case .closed: throw .closed
        }
    }

    /// Registers a waiter. It checks again, because other jobs may have run before the suspension.
    private func wait(
        _ direction: Direction, _ waiter: UnsafeContinuation<Wake, Never>, by deadline: Instant
    ) {
        guard self.number != Self.closedNumber else { return waiter.resume(returning: .closed) }
        let isReady = self.withSide(direction) { side in
            invariant(side.waiter == nil, "only one task may wait in each direction")
            if side.isReady { return true }
            side.waiter = waiter
            side.deadline = deadline
            return false
        }
        if isReady { return waiter.resume(returning: .ready) }
        if deadline != .never { self.loop.schedule(deadline, self) }
    }

    func becameReady(_ events: UInt32) {
        let hasEnded = events & HOLDFAST_ENDED != 0
        let hasFailed = events & HOLDFAST_FAILED != 0
        if hasEnded { self.ended.store(true, ordering: .relaxed) }
        if hasEnded || events & HOLDFAST_READABLE != 0 {
            self.reading.isReady = true
            self.reading.takeWaiter()?.resume(returning: .ready)
        }
        if hasFailed || events & HOLDFAST_WRITABLE != 0 {
            self.writing.isReady = true
            self.writing.takeWaiter()?.resume(returning: .ready)
        }
    }

    func timerExpired(at now: Instant) {
        if self.reading.deadline <= now {
            self.reading.takeWaiter()?.resume(returning: .deadlineExceeded)
        }
        if self.writing.deadline <= now {
            self.writing.takeWaiter()?.resume(returning: .deadlineExceeded)
        }
        let next = min(self.reading.deadline, self.writing.deadline)
        if next != .never { self.loop.schedule(next, self) }
    }
}

extension Instant {
    /// A deadline that never passes.
    static let never = Instant(nanoseconds: .max)

    /// Returns the time until `deadline`, clamped to between 0 and 292 years.
    func nanoseconds(until deadline: Instant) -> Int64 {
        deadline > self ? Int64(clamping: deadline.nanoseconds - self.nanoseconds) : 0
    }
}
