import IORuntime
import Node
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import TestSupport
import Testing

@Suite struct LivenessWatchTests {
    private final class Reason: Sendable {
        let value = Mutex<String?>(nil)
    }

    /// Two simulated machines stand for the two threads, so that each can be paused alone.
    private final class Threads {
        let raft: SimulatedNode
        let watchdog: SimulatedNode
        private let simulator = Simulator(seed: 1)
        private let reason = Reason()

        init() {
            self.raft = self.simulator.makeNode("raft", host: "10.0.0.1")
            self.watchdog = self.simulator.makeNode("watchdog", host: "10.0.0.2")
            // Lets time pass while both are paused.
            let other = self.simulator.makeNode("other", host: "10.0.0.3").environment.loops[0]
            other.spawn { do { try await other.sleep(for: .seconds(86_400)) } catch {} }
            self.simulator.allowsTermination = true
            let watch = LivenessWatch(
                of: self.raft.environment.loops[0], in: self.watchdog.environment, logger: .silent)
            let (environment, reason) = (self.watchdog.environment, self.reason)
            environment.loops[0].spawn {
                await watch.run(
                    on: environment.loops[0], report: { new in reason.value.withLock { $0 = new } },
                    end: { await environment.terminate(status: $0, reason: $1) })
            }
        }
        deinit { self.simulator.discard() }

        func isAlive(after seconds: Int) -> Bool {
            _ = self.simulator.run(for: .seconds(seconds), until: { false })
            return self.reason.value.withLock { $0 == nil }
        }
    }

    @Test func `a blocked loop fails the probe after a minute, and then ends the process`() {
        let threads = Threads()
        expectTrue(threads.isAlive(after: 200))
        threads.raft.pause()
        expectTrue(threads.isAlive(after: 59))
        expectTrue(!threads.isAlive(after: 4))
        expectEqual(threads.watchdog.terminations.map(\.status), [])
        _ = threads.isAlive(after: 30)
        expectEqual(threads.watchdog.terminations.map(\.status), [LivenessWatch.exitStatus])
    }

    @Test func `a loop that runs again passes the probe, and starts a new count`() {
        let threads = Threads()
        for _ in 0..<2 {
            threads.raft.pause()
            expectTrue(!threads.isAlive(after: 80))
            threads.raft.resume()
            expectTrue(threads.isAlive(after: 2))
        }
        expectEqual(threads.watchdog.terminations.map(\.status), [])
    }

    @Test func `an hour's pause of the whole process doesn't count, whichever thread wakes first`()
    {
        let threads = Threads()
        threads.raft.pause()
        expectTrue(threads.isAlive(after: 3))
        threads.watchdog.pause()
        expectTrue(threads.isAlive(after: 3_600))
        threads.watchdog.resume()
        expectTrue(threads.isAlive(after: 3))
        threads.raft.resume()
        expectTrue(threads.isAlive(after: 100))
        expectEqual(threads.watchdog.terminations.map(\.status), [])
    }
}
