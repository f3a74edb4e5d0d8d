import Primitives
import Simulation
import TestSupport
import Testing

@Suite(.ci) struct SeedTests {
    /// The runs of `holdfast-simulate --workload objects`. `chaos/seeds` covers the others.
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...3, ci: 1...1, long: 1...30)

    @Test(arguments: Self.seeds)
    func `a seed passes every check`(seed: UInt64) throws {
        let report = try SimulationRun(seed: seed).run()
        expectEqual(report.violations, [])
        #expect(report.checkedOperations > 40)
        #expect(report.stateComparisons > 0)
        #expect(report.promises > 0)
    }

    /// Each process has its own hash seed, which determines the order of sets and dictionaries.
    @Test(.full) func `processes with different hash seeds produce the same run`() async throws {
        let first = try await Self.runInChild()
        let second = try await Self.runInChild()
        #expect(first.run.hasPrefix("seed 5: ok"))
        expectEqual(first.run, second.run)
        #expect(first.hash != second.hash)
    }

    private static func runInChild() async throws -> (run: String, hash: String) {
        let result = await #expect(
            processExitsWith: .success, observing: [\.standardOutputContent]
        ) {
            print(try SimulationRun(seed: 5).run().line)
            print("hash", "the same text".hashValue)
        }
        let output = String(decoding: try #require(result).standardOutputContent, as: UTF8.self)
        let lines = output.split(separator: "\n").map(String.init)
        return (
            try #require(lines.first { $0.hasPrefix("seed") }),
            try #require(lines.first { $0.hasPrefix("hash") })
        )
    }
}
