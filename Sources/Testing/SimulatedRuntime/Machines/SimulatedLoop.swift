import IORuntime
import Primitives

/// An event loop whose jobs go into the simulator's single run queue.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedLoop: EventLoop, @unchecked Sendable {
    /// The process that owns the loop, or `nil` for the simulator's own loop.
    unowned let environment: SimulatedEnvironment?
    let index: Int

    /// Set when the process dies. The loop's jobs are dropped from then on.
    var isDead = false

    /// How long each job waits before it runs, as it would behind a step that stalls the loop.
    package var lag: Duration?

    private unowned let simulator: Simulator

    init(_ simulator: Simulator, _ environment: SimulatedEnvironment?, index: Int) {
        self.simulator = simulator
        self.environment = environment
        self.index = index
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let (job, simulator) = (UnownedJob(job), self.simulator)
        guard let lag else { return simulator.enqueue(job, on: self) }
        simulator.schedule(after: lag, for: self.environment) { simulator.enqueue(job, on: self) }
    }

    package func checkIsolated() {
        invariant(self.simulator.runningLoop === self, "isolated code runs on its own loop")
    }

    package func isIsolatingCurrentContext() -> Bool? { self.simulator.runningLoop === self }

    package var now: Instant {
        self.simulator.confine()
        return self.environment?.now ?? self.simulator.now
    }

    package func sleep(for span: Duration) async throws {
        self.simulator.confine()
        let sleeper = Sleeper(self.simulator)
        await withTaskCancellationHandler {
            await withUnsafeContinuation { continuation in
                sleeper.begin(
                    continuation, until: self.time(after: span), owner: self.environment)
            }
        } onCancel: {
            sleeper.cancel()
        }
        if sleeper.isCancelled { throw CancellationError() }
    }

    /// Returns the virtual time at which `span` has elapsed on this loop's clock.
    private func time(after span: Duration) -> Instant {
        guard let environment else { return self.simulator.now + span }
        return environment.time(ofReading: environment.now + span)
    }
}

/// A sleeping task, which is woken once: by its timer or by cancellation.
private final class Sleeper: @unchecked Sendable {
    private(set) var isCancelled = false
    private unowned let simulator: Simulator
    private var continuation: UnsafeContinuation<Void, Never>?
    private var timer: TimerQueue.TimerID?

    init(_ simulator: Simulator) { self.simulator = simulator }

    func begin(
        _ continuation: UnsafeContinuation<Void, Never>, until due: Instant,
        owner: SimulatedEnvironment?
    ) {
        guard !self.isCancelled else { return continuation.resume() }
        self.continuation = continuation
        self.timer = self.simulator.schedule(at: due, for: owner) { self.wake() }
    }

    func cancel() {
        self.simulator.confine()
        self.isCancelled = true
        if let timer { self.simulator.cancel(timer) }
        self.wake()
    }

    private func wake() {
        self.continuation.take()?.resume()
    }
}
