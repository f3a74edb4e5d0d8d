import Node
import Placement
import Primitives
import SimulatedRuntime

/// One `SafetyScenario` on a new cluster without other faults. Every step must succeed, and every
/// answer must be true. Even seeds use erasure coding where enough stores remain.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SafetyRun: @unchecked Sendable {
    private static let questionPeriod: Duration = .milliseconds(300)

    package let simulator: Simulator
    private let cluster: SimulatedCluster
    private let checker: AnswerChecker
    private let scenario: SafetyScenario
    private var violations: [String] = []

    package init(_ scenario: SafetyScenario, seed: UInt64) throws {
        self.scenario = scenario
        self.simulator = Simulator(seed: seed)
        self.cluster = try SimulatedCluster(self.simulator, scenario.settings)
        self.checker = AnswerChecker(self.cluster)
    }

    /// Runs the simulation and discards the simulator. Returns a summary, and the failed checks.
    package func run() -> (line: String, violations: [String]) {
        defer { self.simulator.discard() }
        self.cluster.start()
        let loop = self.cluster.clientMachine.environment.simulatedLoops[0]
        self.simulator.spawn("scenario", on: loop) {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await self.checker.watch(every: Self.questionPeriod) }
                await self.drive()
                group.cancelAll()
            }
        }
        let outcome = self.simulator.run()
        let found = self.checker.violations + self.violations + outcome.violations
        let line =
            "seed \(self.simulator.seed): \(found.isEmpty ? "ok" : "FAILED") faults=1"
            + " nodes=\(self.cluster.settings.nodeCount) operations=\(self.checker.promiseCount)"
            + " virtual_ms=\(outcome.time.nanoseconds / 1_000_000)"
            + " trace=\(String(outcome.traceHash, radix: 16))"
        return (line, found)
    }

    private func drive() async {
        let driver = SafetyDriver(self.cluster, self.checker)
        let allowsCoding = self.scenario != .forcedDrain && self.scenario != .nearlyFull
        do {
            guard await self.cluster.awaitJoin(self.cluster.machines, within: .seconds(60)) else {
                throw OperatorError.refused("the nodes did not join")
            }
            if allowsCoding, self.simulator.seed.isMultiple(of: 2) {
                try await self.cluster.codeEverything(.twoPlusTwo)
            }
            self.checker.expectsAvailability = true
            try await driver.play(self.scenario)
        } catch { self.violations.append("the run was aborted: \(error)") }
        let unreadable = await driver.verify()
        self.violations += unreadable
    }
}
