import IORuntime
import Primitives
import Synchronization

/// A server's WebSocket that outlives its responder, and mostly waits.
///
/// A task keeps the memory of its deepest call until it ends, which is 80 KB after a request has
/// been authenticated. So the responder returns, a small task waits, and each `Step` runs in a task
/// of its own. The waiting task wakes only for incoming frames, `wake` and heartbeats.
///
/// `@unchecked Sendable`: except for `wake`, it is used on the connection's loop, by one task at a
/// time.
public final class PushSocket: @unchecked Sendable {
    /// Sends what is new, and takes any binary messages. Returns when it must run again at the
    /// latest, or `nil` to close.
    public typealias Step = () async -> Instant?

    private struct Signals {
        /// Whether `wake` was called since the last step began.
        var isWoken = false
        /// Whether anything has happened since the last wait.
        var isRaised = false
        /// The deadline of the task that waits for the stream, if there is one.
        var readerDeadline: Instant?
        var waiter: UnsafeContinuation<Void, Never>?
    }

    /// It keeps proxies from closing the connection, and tells clients that we are alive.
    private static let heartbeatInterval: Duration = .seconds(30)
    /// Heartbeats are due at multiples of this, so that many share one turn of the loop.
    private static let heartbeatGrainNanoseconds: UInt64 = 200_000_000

    private let socket: WebSocketConnection
    private let stream: any ByteStream
    private let account: LoopAccount
    private let context = TenantContext.current
    private var step: Step?
    private var due: Instant?
    private var closeActions: [() -> Void] = []
    private let signals = Mutex(Signals())

    init(
        _ socket: WebSocketConnection, over stream: any ByteStream, account: LoopAccount,
        due: Instant, step: @escaping Step
    ) {
        self.socket = socket
        self.stream = stream
        self.account = account
        self.due = due
        self.step = step
    }

    /// Has the step run soon. It can be called from any thread.
    public func wake() { self.raise { $0.isWoken = true } }

    /// Adds a closure that is called once the connection has closed.
    public func onClose(_ action: @escaping () -> Void) { self.closeActions.append(action) }

    /// Serves the connection until it closes.
    func serve() async {
        let loop = self.stream.loop
        do throws(StreamError) {
            while let due = self.due, try await self.socket.processIncoming() {
                let isWoken = self.signals.withLock { exchange(&$0.isWoken, with: false) }
                let sent = self.socket.lastSent.nanoseconds
                let heartbeat =
                    Instant(nanoseconds: sent - sent % Self.heartbeatGrainNanoseconds)
                    + Self.heartbeatInterval
                if isWoken || loop.now >= due || self.socket.hasBinaries {
                    await self.run { self.due = await self.step?() }
                } else if loop.now >= heartbeat {
                    try await self.socket.sendHeartbeat()
                } else {
                    await self.wait(until: min(due, heartbeat))
                }
            }
        } catch {
            // The client has disconnected.
        }
        self.stream.close()
        await self.run { for action in self.closeActions { action() } }
        // They refer to the exchange, which refers to this.
        (self.step, self.closeActions) = (nil, [])
    }

    private func run(_ work: @escaping @Sendable () async -> Void) async {
        await self.account.spawn(for: self.context, work).finished()
    }

    /// Waits until the stream is readable, `wake` is called, or `deadline`. It may return earlier.
    private func wait(until deadline: Instant) async {
        let loop = self.stream.loop
        // A wait for a stream can't be interrupted, so another task does it, and may outlast ours.
        if let armed = self.signals.withLock({ $0.readerDeadline }) {
            // A stream allows only one waiting reader, so the running one stays. It would wake us
            // too late for this deadline, which therefore gets its own timer.
            if deadline < armed {
                loop.spawn {
                    do { try await loop.sleep(for: deadline - loop.now) } catch { return }
                    self.raise { _ in }
                }
            }
        } else {
            self.signals.withLock { $0.readerDeadline = deadline }
            loop.spawn {
                do throws(StreamError) { try await self.stream.readable(by: deadline) } catch {
                    if error != .deadlineExceeded { self.stream.close() }
                }
                self.raise { $0.readerDeadline = nil }
            }
        }
        await withUnsafeContinuation { (waiter: UnsafeContinuation<Void, Never>) in
            let isRaised = self.signals.withLock { signals -> Bool in
                if !signals.isRaised { signals.waiter = waiter }
                return exchange(&signals.isRaised, with: false)
            }
            if isRaised { waiter.resume() }
        }
    }

    private func raise(_ change: (inout Signals) -> Void) {
        let waiter = self.signals.withLock { signals -> UnsafeContinuation<Void, Never>? in
            change(&signals)
            signals.isRaised = signals.waiter == nil
            return signals.waiter.take()
        }
        waiter?.resume()
    }
}
