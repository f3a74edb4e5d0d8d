import Placement
import Primitives
import Testing

@Suite struct LayoutStatisticsTests {
    @Test(arguments: [ErasureCode.threePlusTwo, .sixPlusThree], 2...4)
    func `the risk of loss includes the loss of too many fragments`(code: ErasureCode, count: Int)
        throws
    {
        let nodes = (1...UInt32(12)).map { NodeDescriptor(id: NodeID($0), zone: "\($0)") }
        let old = try LayoutBuilder.build(version: LayoutVersion(1), nodes: nodes, partitionBits: 6)
        let coding = try LayoutBuilder.coding(CodingPolicy(code: code), on: nodes, after: old)
        let layout = try Layout(
            version: old.version, replicaCount: 3, partitionBits: 6, nodes: nodes,
            homeSets: old.homeSets, assignment: old.assignment, coding: coding)
        let losses = NaivePlacement.subsets(of: nodes.map(\.id), size: count).map { Set($0) }
        let fatal = losses.count { lost in
            old.homeSets.contains { lost.isSuperset(of: $0) }
                || coding.table.homeSets.contains { lost.intersection($0).count > code.parityCount }
        }
        let expected = Double(fatal) / Double(losses.count)
        #expect(abs(layout.lossProbability(ofNodes: count) - expected) < 1e-9)
    }

    @Test(arguments: [[2, 2, 1], [5], [1, 1, 1], [2, 2], [4, 3, 2, 1], [4, 4, 4]])
    func `balance, set count and loss probability match the oracle`(sizes: [Int]) throws {
        let layout = try LayoutBuilder.build(
            version: LayoutVersion(1), nodes: nodes(zones: sizes), partitionBits: 8)
        let statistics = layout.statistics
        let load = NaivePlacement.load(of: layout)
        #expect(Dictionary(uniqueKeysWithValues: layout.copies) == load)
        #expect(statistics.nodeCount == load.count)
        let mean = Double(3 * layout.partitionCount) / Double(layout.nodes.count)
        #expect(statistics.maxLoadByWeight == Double(load.values.max() ?? 0) / mean)
        #expect(statistics.twoNodeLossProbability == 0)
        #expect(
            statistics.twoNodeLossProbability
                == NaivePlacement.lossProbability(of: layout, ofNodes: 2))
        #expect(
            statistics.threeNodeLossProbability
                == NaivePlacement.lossProbability(of: layout, ofNodes: 3))
        for count in [4, 5] where count < layout.nodes.count {
            let odds = NaivePlacement.lossProbability(of: layout, ofNodes: count)
            #expect(layout.lossProbability(ofNodes: count) == odds)
        }
    }

    @Test func `with two replicas, losing both nodes loses data`() throws {
        let layout = try Layout(
            version: LayoutVersion(1), replicaCount: 2, partitionBits: 1,
            nodes: nodes(zones: [1, 1, 1, 1]),
            homeSets: [[NodeID(1), NodeID(2)], [NodeID(3), NodeID(4)]], assignment: [0, 1])
        #expect(layout.statistics.twoNodeLossProbability == 2.0 / 6.0)
        #expect(layout.statistics.threeNodeLossProbability == 1)
    }

    @Test func `an unused home set adds no risk`() throws {
        let layout = try Layout(
            version: LayoutVersion(1), replicaCount: 1, partitionBits: 1,
            nodes: nodes(zones: [1, 1, 1]),
            homeSets: [[NodeID(1)], [NodeID(2)], [NodeID(3)]], assignment: [0, 1])
        #expect(layout.statistics.homeSetCount == 2)
        #expect(layout.lossProbability(ofNodes: 1) == 1)
    }

    @Test func `a single-node cluster loses everything with its node`() throws {
        let layout = try LayoutBuilder.build(
            version: LayoutVersion(1), nodes: nodes(zones: [1]), partitionBits: 4)
        #expect(layout.statistics.twoNodeLossProbability == 1)
    }
}
