import Placement
import Primitives
import Testing

/// Checks layout statistics at realistic cluster sizes, with all 65,536 partitions.
@Suite struct LayoutTableTests {
    struct Size: CustomTestStringConvertible, Sendable {
        let zones: [Int]
        /// The maximum load relative to the mean. A single-node zone stores a copy of everything;
        /// with equal zones, only rounding remains.
        let maxLoadByWeight: Double
        /// The maximum number of home sets: eight lines of (nodes + 3), or all possible sets.
        let homeSets: Int
        var testDescription: String { "\(self.zones.reduce(0, +)) nodes" }
    }

    private static let sizes = [
        Size(zones: [1, 1, 1, 1, 1], maxLoadByWeight: 1.001, homeSets: 10),
        Size(zones: [2, 2, 1], maxLoadByWeight: 1.667, homeSets: 4),
        Size(zones: [10, 10, 10], maxLoadByWeight: 1.002, homeSets: 8 * 33),
        Size(zones: [25, 25, 25, 25], maxLoadByWeight: 1.005, homeSets: 8 * 103),
        Size(zones: [200, 200, 200, 200, 200], maxLoadByWeight: 1.02, homeSets: 8 * 1_003),
    ]

    enum Change: String, CaseIterable, Sendable {
        case joins = "one joins"
        case leaves = "one leaves"
        case doubles = "one doubles"
        case grows = "a tenth join"

        func applied(to nodes: [NodeDescriptor]) -> [NodeDescriptor] {
            let fresh = UInt32(nodes.count + 1)
            let zones = Set(nodes.map(\.zone)).sorted()
            switch self {
            case .joins:
                return nodes + [NodeDescriptor(id: NodeID(fresh), zone: zones[0])]
            case .leaves:
                return nodes.map {
                    $0.id == NodeID(1)
                        ? NodeDescriptor(id: $0.id, zone: $0.zone, state: .draining) : $0
                }
            case .doubles:
                return nodes.map {
                    $0.id == NodeID(1)
                        ? NodeDescriptor(id: $0.id, zone: $0.zone, weight: 2) : $0
                }
            case .grows:
                return nodes
                    + (0..<UInt32(max(1, nodes.count / 10))).map {
                        NodeDescriptor(
                            id: NodeID(fresh + $0), zone: zones[Int($0) % zones.count])
                    }
            }
        }
    }

    /// The allowed ratio of moved copies to the lower bound. A rebuild fills underloaded nodes to
    /// their full share, while the bound stops 2% short, and at 1,000 nodes one copy is 0.5% of a
    /// share.
    private static let maxMoveRatio = 1.12

    @Test(arguments: Self.sizes)
    func `the statistics hold at every cluster size`(size: Size) throws {
        let nodes = nodes(zones: size.zones)
        let fresh = try LayoutBuilder.build(version: LayoutVersion(1), nodes: nodes)
        let statistics = fresh.statistics
        var rows = [Self.row(nodes.count, "new", statistics)]
        #expect(statistics.maxLoadByWeight <= size.maxLoadByWeight)
        #expect(statistics.homeSetCount <= size.homeSets)
        for change in Change.allCases {
            let layout = try LayoutBuilder.rebuild(from: fresh, nodes: change.applied(to: nodes))
            let plan = try LayoutChange(from: fresh, to: layout)
            rows.append(Self.row(nodes.count, change.rawValue, plan.after, plan))
            #expect(plan.after.maxLoadByShare <= 1.02)
            // Within 10% of a fresh table, so the loss probability barely changes.
            #expect(plan.after.homeSetCount <= max(size.homeSets * 11 / 10, 10))
            #expect(plan.after.twoNodeLossProbability == 0)
            #expect(plan.copiesMoved >= plan.minMoves)
            #expect(Double(plan.copiesMoved) <= Self.maxMoveRatio * Double(plan.minMoves))
        }
        print(rows.joined(separator: "\n"))
    }

    /// Formats a table row: nodes, change, maximum load by weight and by share, home sets, loss
    /// probability for two and three nodes, copies moved, their lower bound, and fraction moved.
    private static func row(
        _ nodeCount: Int, _ change: String, _ statistics: LayoutStatistics,
        _ plan: LayoutChange? = nil
    ) -> String {
        var cells = [
            "\(nodeCount)", change, Self.text(statistics.maxLoadByWeight, decimals: 3),
            Self.text(statistics.maxLoadByShare, decimals: 3), "\(statistics.homeSetCount)",
            Self.text(statistics.twoNodeLossProbability, decimals: 0),
            "1 in \(Self.text(1 / statistics.threeNodeLossProbability, decimals: 1))",
        ]
        if let plan {
            cells += [
                "\(plan.copiesMoved)", "\(plan.minMoves)",
                Self.text(100 * plan.fractionMoved, decimals: 2) + " %",
            ]
        }
        return "| " + cells.joined(separator: " | ") + " |"
    }

    private static func text(_ value: Double, decimals: Int) -> String {
        let scale = (0..<decimals).reduce(1) { scale, _ in scale * 10 }
        let scaled = Int((value * Double(scale)).rounded())
        let fraction = String(scaled % scale)
        let zeros = String(repeating: "0", count: max(0, decimals - fraction.count))
        return decimals == 0 ? "\(scaled)" : "\(scaled / scale).\(zeros)\(fraction)"
    }
}
