import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import SimulatedRuntime

/// Erasure coding. From its first use, a `DurabilityChecker` watches the cluster.
extension SimulatedCluster {
    private static let codingTimeout = Duration.seconds(120)

    private var layouts: [Layout] { self.running.compactMap { self.node(on: $0)?.cluster.layout } }

    /// Turns coding on, changes it, or for `nil` turns it off. Returns when all running nodes know.
    package func setCoding(_ policy: CodingPolicy?) async throws {
        DurabilityChecker.watching(self)
        let end = self.simulator.now + Self.codingTimeout
        while self.layouts.isEmpty || self.layouts.contains(where: { $0.coding?.policy != policy })
        {
            guard self.simulator.now < end else {
                throw OperatorError.refused("the layout did not change")
            }
            try await self.proposeCoding { _ in policy }
            try await self.simulator.loop.sleep(for: .milliseconds(50))
        }
    }

    /// Turns coding on for every chunk, however new and small.
    package func codeEverything(_ code: ErasureCode = .threePlusTwo) async throws {
        try await self.setCoding(CodingPolicy(code: code, minAgeSeconds: 0, minFragmentBytes: 1))
    }

    /// Waits until every referenced chunk is on its homes in its form, and nowhere else.
    package func waitForConversions() async throws {
        var checker = StoreChecker(cluster: self)
        checker.allowsGarbage = true
        // The replica that is asked may lack the newest writes.
        try await self.simulator.loop.sleep(for: .milliseconds(250))
        let stores = self.running.filter { self.node(on: $0)?.store != nil }
        let findings = try await checker.settle(stores, within: Self.codingTimeout)
        if let first = (findings.violations + findings.leftover).first {
            throw OperatorError.refused(first)
        }
    }

    /// Turns coding on, and then turns it off and on or changes the code at random, until `end`.
    func changeCoding(until end: Instant, _ seed: SeededGenerator) async throws {
        var generator = seed
        while self.simulator.now < end {
            let turnsOff = self.layouts.first?.coding != nil && generator.chance(0.5)
            try await self.proposeCoding { layout in
                if turnsOff { return nil }
                let codes = ErasureCode.allCases.filter { $0.obstacle(on: layout.nodes) == nil }
                return generator.pick(codes).map {
                    CodingPolicy(
                        code: $0, minAgeSeconds: 0,
                        minFragmentBytes: generator.chance(0.8) ? 1 : 16 << 10)
                }
            }
            let pause = generator.duration(in: .zero...(.seconds(turnsOff ? 5 : 16)))
            try await self.simulator.loop.sleep(for: pause)
        }
    }

    private func proposeCoding(_ choose: (Layout) -> CodingPolicy?) async throws {
        guard let layout = self.layouts.max(by: { $0.version < $1.version }) else { return }
        let policy = choose(layout)
        guard policy != layout.coding?.policy else { return }
        let next = try LayoutPlan.layout(after: layout, coding: policy)
        self.simulator.note("operator", "coding \(policy?.code.description ?? "off")")
        _ = await self.submit(SetLayout(expected: layout.version, layout: next))
    }
}
