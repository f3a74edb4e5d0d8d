import Catalog
import ClusterClient
import Placement
import Primitives
import Testing

struct ToleratedLossesTests {
    @Test(arguments: [(1, 1, 0), (3, 3, 1), (3, 9, 1), (5, 3, 1), (5, 4, 2), (5, 6, 2), (7, 7, 2)])
    func `the tolerated losses depend on the numbers of voters and stores`(
        voters: UInt32, stores: UInt32, losses: Int
    ) throws {
        let group = GroupDescriptor(id: GroupID(1), voters: (1...voters).map { NodeID($0) })
        let layout = try LayoutBuilder.build(
            version: LayoutVersion(1),
            nodes: (1...stores).map { NodeDescriptor(id: NodeID($0), zone: "\($0)") },
            partitionBits: 4)
        #expect(HealthMonitor.toleratedLosses([group], layout) == losses)
    }
}
