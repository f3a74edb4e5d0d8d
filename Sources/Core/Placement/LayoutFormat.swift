public import Primitives
import Wire

/// The encoding of a layout: format version, layout version, counts, nodes, the table for copies,
/// and optionally a coding policy with the table for fragments.
extension Layout: WireMessage {
    private static let formatVersion: UInt8 = 1

    public func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.version.rawValue)
        writer.write(UInt8(self.replicaCount))
        writer.write(UInt8(self.partitionBits))
        writer.writeArray(self.nodes) { $1.encode(into: &$0) }
        self.table.encode(into: &writer)
        writer.write(UInt8(self.coding == nil ? 0 : 1))
        self.coding?.policy.encode(into: &writer)
        self.coding?.table.encode(into: &writer)
    }

    /// Returns the version of an encoded layout without decoding its table.
    public static func version(ofEncoded bytes: [UInt8]) throws(FormatError) -> LayoutVersion {
        var reader = ByteReader(bytes)
        try reader.readVersion(Self.formatVersion)
        return LayoutVersion(try reader.read(UInt64.self))
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let start = reader.offset
        try reader.readVersion(Self.formatVersion)
        let version = LayoutVersion(try reader.read(UInt64.self))
        let replicaCount = Int(try reader.read(UInt8.self))
        // Empty home sets would take memory without taking input.
        guard replicaCount > 0 else { throw .invalid(field: "replicas", offset: reader.offset - 1) }
        let partitionBits = Int(try reader.read(UInt8.self))
        guard Self.partitionBitsRange.contains(partitionBits) else {
            throw .invalid(field: "partition bits", offset: reader.offset - 1)
        }
        let nodes = try reader.readArray(field: "nodes", limit: Self.nodeLimit) {
            (reader) throws(FormatError) in try NodeDescriptor(from: &reader)
        }
        let table = try HomeTable.read(replicaCount, partitionBits, from: &reader)
        var coding: Coding?
        if try reader.readFieldCount(0, to: 1) == 1 {
            let policy = try CodingPolicy(from: &reader)
            let homes = try HomeTable.read(policy.code.fragmentCount, partitionBits, from: &reader)
            coding = Coding(policy: policy, table: homes)
        }
        do {
            try self.init(
                version: version, replicaCount: replicaCount, partitionBits: partitionBits,
                nodes: nodes, homeSets: table.homeSets, assignment: table.assignment, coding: coding
            )
        } catch {
            throw .invalid(field: "layout: \(error)", offset: start)
        }
    }
}

/// The distinct home sets, and each partition's index into them (one byte, or two with more than
/// 256 sets).
extension HomeTable {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.write(UInt32(self.homeSets.count))
        for node in self.homeSets.joined() { writer.write(node.rawValue) }
        if self.homeSets.count <= 256 {
            writer.writeRaw(self.assignment.map { UInt8(truncatingIfNeeded: $0) })
        } else {
            for position in self.assignment { writer.write(position) }
        }
    }

    fileprivate static func read(
        _ replicaCount: Int, _ partitionBits: Int, from reader: inout ByteReader
    ) throws(FormatError) -> HomeTable {
        let setCount = try reader.readCount(field: "home sets", limit: Layout.homeSetLimit)
        var homeSets: [[NodeID]] = []
        for _ in 0..<setCount {
            var homes: [NodeID] = []
            for _ in 0..<replicaCount { homes.append(NodeID(try reader.read(UInt32.self))) }
            homeSets.append(homes)
        }
        let assignment = try Self.readAssignment(
            count: 1 << partitionBits, isWide: setCount > 256, from: &reader)
        return HomeTable(replicaCount: replicaCount, homeSets: homeSets, assignment: assignment)
    }

    private static func readAssignment(
        count: Int, isWide: Bool, from reader: inout ByteReader
    ) throws(FormatError) -> [UInt16] {
        guard isWide else { return try reader.readRaw(count).map { UInt16($0) } }
        guard reader.remaining >= 2 * count else { throw .truncated(offset: reader.offset) }
        var assignment: [UInt16] = []
        assignment.reserveCapacity(count)
        for _ in 0..<count { assignment.append(try reader.read(UInt16.self)) }
        return assignment
    }
}
