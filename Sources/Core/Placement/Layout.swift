// Placement decides which store nodes hold each chunk. Start with `Layout`, the table that assigns
// every partition to its home nodes. `LayoutBuilder` creates and rebalances layouts, `LayoutChange`
// reports what a new one would move, and `WriteSet` picks the nodes for a write while some homes
// are down. Everything here is a pure function of its inputs.

public import Primitives
import Wire

/// The version of a cluster's layout, counting from 1. Zero means that there is no layout yet.
public struct LayoutVersion: RawRepresentable, WireMessage, Hashable, Comparable,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static let none = LayoutVersion(0)
    public var next: LayoutVersion { LayoutVersion(self.rawValue + 1) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// The versioned table that assigns each partition to the nodes that store its chunks, its *homes*.
///
/// A chunk's partition is derived from a hash of its name and never changes. Only this table
/// changes, and only group 0 writes it.
public struct Layout: Equatable, Sendable {
    public static let partitionBitsRange = 1...20
    public static let replicaLimit = 7
    public static let nodeLimit = 65_536
    /// The maximum number of distinct home sets, so that an index into them fits in 16 bits.
    public static let homeSetLimit = 65_536

    public let version: LayoutVersion
    /// The base-2 logarithm of the number of partitions.
    public let partitionBits: Int
    /// All nodes of the cluster, sorted by ID.
    public let nodes: [NodeDescriptor]
    /// The homes of whole copies.
    public let table: HomeTable
    /// The homes of fragments, or `nil` while erasure coding is off.
    public let coding: Coding?
    private let positions: [NodeID: Int]

    /// Which chunks are erasure-coded, and where their fragments belong.
    public struct Coding: Equatable, Sendable {
        public let policy: CodingPolicy
        public let table: HomeTable
    }

    public var replicaCount: Int { self.table.replicaCount }
    public var homeSets: [[NodeID]] { self.table.homeSets }
    public var assignment: [UInt16] { self.table.assignment }
    /// The nodes that are a home of any copy or fragment.
    public var allHomes: Set<NodeID> {
        Set((self.homeSets + (self.coding?.table.homeSets ?? [])).joined())
    }

    public var partitionCount: Int { 1 << self.partitionBits }

    /// Creates a layout from its table.
    ///
    /// - Throws: `LayoutError` if a count is out of range, a node is unknown or duplicated, or a
    ///   partition has no valid home set.
    public init(
        version: LayoutVersion, replicaCount: Int, partitionBits: Int, nodes: [NodeDescriptor],
        homeSets: [[NodeID]], assignment: [UInt16], coding: Coding? = nil
    ) throws(LayoutError) {
        guard Self.partitionBitsRange.contains(partitionBits) else {
            throw .partitionBitsOutOfRange(partitionBits)
        }
        guard (1...Self.replicaLimit).contains(replicaCount) else {
            throw .replicaCountOutOfRange(replicaCount)
        }
        guard nodes.count <= Self.nodeLimit else { throw .tooManyNodes(nodes.count) }
        let sorted = nodes.sorted { $0.id < $1.id }
        var positions: [NodeID: Int] = [:]
        for (position, node) in sorted.enumerated() {
            guard positions.updateValue(position, forKey: node.id) == nil else {
                throw .duplicateNode(node.id)
            }
        }
        let table = HomeTable(
            replicaCount: replicaCount, homeSets: homeSets, assignment: assignment)
        for case let table? in [table, coding?.table] {
            try table.check(partitionCount: 1 << partitionBits) { positions[$0] != nil }
        }
        self.version = version
        self.partitionBits = partitionBits
        self.nodes = sorted
        self.table = table
        self.coding = coding
        self.positions = positions
    }

    public var hasSilentNodes: Bool { self.nodes.contains { $0.state == .silent } }

    public func partition(of chunk: ChunkName) -> Partition {
        chunk.partition(partitionBits: self.partitionBits)
    }

    /// Returns the nodes that store the partition's chunks, sorted by ID.
    public func homes(of partition: Partition) -> [NodeID] { self.table[partition] }

    /// Returns the homes of a chunk's fragments, sorted by ID, or none while coding is off.
    public func fragmentHomes(of chunk: ChunkName) -> [NodeID] {
        self.coding?.table[self.partition(of: chunk)] ?? []
    }

    public func homes(of chunk: ChunkName) -> [NodeID] {
        self.homes(of: self.partition(of: chunk))
    }

    public func descriptor(of node: NodeID) -> NodeDescriptor? {
        self.positions[node].map { self.nodes[$0] }
    }
}

/// The reason why a layout can't be built, or why a table is invalid.
public enum LayoutError: Error, Equatable, Sendable {
    /// There is no active node.
    case noNodes
    /// There are exactly two active nodes, which could not survive the failure of either.
    case twoNodes
    case tooManyNodes(Int)
    case duplicateNode(NodeID)
    case weightOutOfRange(NodeID)
    case partitionBitsOutOfRange(Int)
    case replicaCountOutOfRange(Int)
    /// The layouts have different partition counts, so they belong to different clusters.
    case differentPartitionBits(Int, Int)
    /// Some partition has no homes.
    case incompleteAssignment
    /// A home set is not `replicaCount` distinct nodes in ascending order.
    case malformedHomes([NodeID])
    /// A home set contains a node that has no descriptor.
    case unknownNode(NodeID)
}

extension LayoutError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .noNodes: "there is no active store node"
        case .twoNodes: "two store nodes cannot survive a failure; use one, or at least three"
        case .tooManyNodes(let count): "too many store nodes (\(count))"
        case .duplicateNode(let node): "node \(node) is listed twice"
        case .weightOutOfRange(let node):
            "the weight of node \(node) must be between 1 and \(NodeDescriptor.weightLimit)"
        case .partitionBitsOutOfRange(let bits): "invalid number of partition bits (\(bits))"
        case .replicaCountOutOfRange(let count): "invalid number of replicas (\(count))"
        case .differentPartitionBits(let old, let new):
            "the layouts have different numbers of partition bits (\(old) and \(new))"
        case .incompleteAssignment: "some partitions are not assigned to any node"
        case .malformedHomes(let homes): "a partition is assigned to invalid nodes \(homes)"
        case .unknownNode(let node): "a partition is assigned to unknown node \(node)"
        }
    }
}
