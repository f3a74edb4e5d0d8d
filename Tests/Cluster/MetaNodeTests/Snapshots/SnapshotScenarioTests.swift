import Catalog
import ClusterClient
import MetaNode
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// A node that has missed truncated entries catches up from a snapshot.
struct SnapshotScenarioTests {
    @Test func `a node that missed truncated entries gets a snapshot`() throws {
        let ending = try SnapshotScenario(seed: 1, nil).run()
        expectEqual(ending.installed, 1)
        #expect(ending.piecesReceived > 10)
        expectEqual(ending.bytesResumed, 0)
        expectEqual(ending.directories, ["0-0", "1-1"])
    }

    @Test func `a fetch resumes after a crash`() throws {
        let ending = try SnapshotScenario(
            seed: 1, nil, bytesPerSecond: 64 << 10, diesAfterPieces: 5
        ).run()
        #expect(ending.deaths == 1 && ending.installed == 1 && ending.problems == [])
        #expect(ending.bytesResumed >= 4 * 4096, "one of the pieces is a short file")
    }

    @Test func `a fetch keeps to its rate`() throws {
        let slow = try SnapshotScenario(seed: 1, nil, bytesPerSecond: 64 << 10).run()
        expectEqual(slow.installed, 1)
        let seconds = Double(slow.bytesReceived) / Double(64 << 10)
        #expect(slow.time > .seconds(seconds * 0.9))
    }

    // Each sweep gets its own process, which frees the memory that simulations leak.

    @Test(.full) func `a crash of the receiver at any step loses nothing`() async {
        await #expect(processExitsWith: .success) { try Self.walk(.receiver, .killed) }
    }

    @Test(.full) func `a power cut of the receiver at any step loses nothing`() async {
        await #expect(processExitsWith: .success) { try Self.walk(.receiver, .powerCut) }
    }

    @Test(.full) func `a crash of the sender at any step loses nothing`() async {
        await #expect(processExitsWith: .success) { try Self.walk(.sender, .killed) }
    }

    private static let maxSamples = Tier.pick(12, long: 60)

    /// Runs the scenario with crashes at evenly spaced disk operations. For every step on whole
    /// nodes, use `holdfast-simulate --scenario snapshot --every-step`.
    private static func walk(_ victim: SnapshotScenario.Victim, _ kind: CrashKind) throws {
        let undisturbed = try SnapshotScenario(seed: 1, nil, counting: victim).run()
        let samples = min(Self.maxSamples, undisturbed.operations)
        var installed = 0
        var deaths = 0
        for sample in 0..<samples {
            let operation = sample * undisturbed.operations / samples
            let death = SnapshotScenario.Death(of: victim, kind, afterOperations: operation)
            let ending = try SnapshotScenario(seed: 1, death).run()
            try #require(ending.problems == [], "after \(operation) operations")
            installed += ending.installed
            deaths += ending.deaths
        }
        try #require(installed >= samples / 2 && deaths >= samples / 2)
    }
}
