import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Tests how long writes stall after a leader fails (P4), in virtual time. `chaos/run failover`
/// measures the same with real processes.
@Suite(.short) struct FailoverTests {
    private enum Fault {
        case killed, paused
    }

    /// Returns the latency of a write that begins right after the fault.
    private static func wait(after fault: Fault, seed: UInt64) throws -> Duration {
        let waited = Mutex(Duration.zero)
        try Testbed(seed: seed).run { testbed in
            let leader = try await testbed.leader()
            let edge = testbed.others(than: leader)[Int(seed) % 4]
            let (first, second) = (try key("first"), try key("second"))
            try await testbed.retry { await $0.put(first, bytes(100), through: edge) }
            switch fault {
            case .killed: leader.crash()
            case .paused: leader.pause()
            }
            let begun = testbed.simulator.now
            try await testbed.retry { await $0.put(second, bytes(100), through: edge) }
            let span = testbed.simulator.now - begun
            waited.withLock { $0 = span }
            if fault == .paused { leader.resume() }
        }
        return waited.withLock { $0 }
    }

    @Test func `writes resume quickly after a leader is killed, because its connections reset`()
        throws
    {
        let waits = try (1...9).map { try Self.wait(after: .killed, seed: $0) }.sorted()
        #expect(waits[4] < .milliseconds(500))
        #expect(waits[8] < .seconds(1))
    }

    @Test func `writes wait for a single election after a leader is paused`()
        throws
    {
        let waits = try (1...9).map { try Self.wait(after: .paused, seed: $0) }.sorted()
        // An election timeout is one to two seconds, and a call to the paused leader must also time
        // out.
        #expect(waits[4] < .milliseconds(1_700))
        #expect(waits[8] < .milliseconds(2_700))
    }
}
