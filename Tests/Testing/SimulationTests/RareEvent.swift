import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// An event too rare for a regression to be noticed. Each has a counter, and a scenario that
/// provokes it.
struct RareEvent: Sendable, CustomTestStringConvertible {
    /// The test's name.
    let name: String
    /// The counter's name in `/metrics`.
    let metric: String
    let makeTestbed: @Sendable () throws -> Testbed
    let scenario: @Sendable (Testbed) async throws -> Void

    init(
        _ name: String, _ metric: String, on makeTestbed: @escaping @Sendable () throws -> Testbed,
        scenario: @escaping @Sendable (Testbed) async throws -> Void
    ) {
        self.name = name
        self.metric = metric
        self.makeTestbed = makeTestbed
        self.scenario = scenario
    }

    var testDescription: String { self.name }

    /// All rare events. `ops/reference/metrics.md` lists the same counters for operators.
    static let all: [RareEvent] = [
        .handoffWrite, .hedgedRead, .lateCommit, .duplicateCommand, .indexRebuilt,
        .certificateRefused, .frameRefused, .snapshotInstalled, .streamReset, .fillRefused,
        .staleSlot, .clockHandover, .revokedURL, .lostChunks, .forbiddenCall, .denial,
        .relayEviction,
    ]
}

struct RareEventTests {
    @Test(.full, arguments: RareEvent.all)
    func `each rare event increments its counter`(_ event: RareEvent) throws {
        try event.makeTestbed().run { testbed in
            expectEqual(
                testbed.sum(of: event.metric), 0, "the event must not occur in a healthy cluster")
            try await event.scenario(testbed)
            #expect(testbed.sum(of: event.metric) > 0)
        }
    }

    @Test func `the counters of rare events are documented, and every node exports them`() throws {
        let documented = try DocumentedMetrics().metrics
        expectEqual(documented, RareEvent.all.map(\.metric).sorted())
        try Testbed(seed: 10).run { testbed in
            for machine in testbed.cluster.machines {
                let shown = try await testbed.metrics(of: machine)
                for metric in documented {
                    #expect(shown.contains("\n\(metric) "), "\(machine.name) lacks \(metric)")
                }
            }
        }
    }
}

extension Testbed {
    /// Returns the sum of a metric over the running nodes.
    func sum(of metric: String) -> UInt64 {
        self.cluster.machines.compactMap { self.cluster.node(on: $0) }.reduce(0) { sum, node in
            sum + Self.value(of: metric, in: node.registry.exposition)
        }
    }

    /// Returns the value of a counter without labels, or 0 if it is absent.
    private static func value(of metric: String, in exposition: String) -> UInt64 {
        for line in exposition.splitBytes(separator: "\n") where line.hasPrefix(metric + " ") {
            return UInt64(line.dropFirst(metric.count + 1)) ?? 0
        }
        return 0
    }

    /// Fetches `/metrics` from a node's admin port.
    fileprivate func metrics(of machine: SimulatedNode) async throws -> String {
        let node = try #require(self.cluster.node(on: machine))
        let admin = node.identity.configuration.admin
        let response = try #require(await self.cluster.fetch("/metrics", from: admin))
        return String(decoding: response.body, as: UTF8.self)
    }
}
