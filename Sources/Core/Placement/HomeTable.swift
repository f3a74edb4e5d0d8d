public import Primitives
import Wire

/// The homes of every partition, either for copies or for fragments.
///
/// Each distinct set of homes is stored once, so a table of 65,536 partitions takes 64 KiB in a
/// small cluster and 128 KiB in a large one.
@Memberwise public struct HomeTable: Equatable, Sendable {
    /// The number of homes per partition.
    public let replicaCount: Int
    /// The distinct home sets, each sorted by ID.
    public let homeSets: [[NodeID]]
    /// The index into `homeSets` of each partition.
    public let assignment: [UInt16]

    var partitionCount: Int { self.assignment.count }

    public subscript(partition: Partition) -> [NodeID] {
        self.homeSets[Int(self.assignment[Int(partition.rawValue)])]
    }

    func check(partitionCount: Int, isKnown: (NodeID) -> Bool) throws(LayoutError) {
        guard self.homeSets.count <= Layout.homeSetLimit, self.partitionCount == partitionCount,
            self.assignment.allSatisfy({ Int($0) < self.homeSets.count })
        else { throw .incompleteAssignment }
        for homes in self.homeSets {
            guard homes.count == self.replicaCount,
                zip(homes, homes.dropFirst()).allSatisfy({ $0 < $1 })
            else { throw .malformedHomes(homes) }
            if let unknown = homes.first(where: { !isKnown($0) }) { throw .unknownNode(unknown) }
        }
    }
}
