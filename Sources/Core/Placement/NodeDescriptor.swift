package import Primitives
internal import Wire

/// What placement knows about a node: its identity, zone, weight and state.
package struct NodeDescriptor: Hashable, Sendable {
    package static let zoneLimitBytes = 64
    /// Keeps every product of a weight and a number of partitions within 64 bits.
    package static let weightLimit: UInt32 = 1_000_000

    package let id: NodeID
    /// Nodes in one zone can fail together: a rack, a hall or a site. The text has no other
    /// meaning.
    package let zone: String
    /// The node's share relative to the others, 1...`weightLimit`; in layouts its disk in GiB.
    package let weight: UInt32
    package let state: NodeState

    package init(id: NodeID, zone: String, weight: UInt32 = 1, state: NodeState = .active) {
        self.id = id
        self.zone = zone
        self.weight = weight
        self.state = state
    }

    /// The zone of a node that is alone in its zone.
    package static func ownZone(of node: NodeID) -> String { "node-\(node)" }

    /// The same node in another state.
    package func with(_ state: NodeState) -> NodeDescriptor {
        NodeDescriptor(id: self.id, zone: self.zone, weight: self.weight, state: state)
    }

    package func with(weight: UInt32) -> NodeDescriptor {
        NodeDescriptor(id: self.id, zone: self.zone, weight: weight, state: self.state)
    }
}

/// Whether a node takes chunks. Raw values never change.
package enum NodeState: UInt8, Hashable, Sendable {
    /// Holds chunks and takes new ones.
    case active = 1
    /// Reads still use its copies. But it gets no partitions, and writes don't use it as a
    /// stand-in.
    case draining = 2
    /// Removed permanently. Its row stays, because an identity is never reused.
    case removed = 3
    /// Not heard from for long. The layout treats its copies as lost until it is heard from again.
    /// Only layouts use this state, never the records of nodes.
    case silent = 4

    /// Whether copies on the node count.
    package var isCounted: Bool {
        switch self {
        case .active, .draining: true
        case .removed, .silent: false
        }
    }
}

extension NodeDescriptor: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id.rawValue)
        writer.writeString(self.zone)
        writer.write(self.weight)
        writer.write(self.state.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let id = NodeID(try reader.read(UInt32.self))
        let zone = try reader.readString(field: "zone", limit: Self.zoneLimitBytes)
        let weightOffset = reader.offset
        let weight = try reader.read(UInt32.self)
        guard (1...Self.weightLimit).contains(weight) else {
            throw .invalid(field: "weight", offset: weightOffset)
        }
        let stateOffset = reader.offset
        guard let state = NodeState(rawValue: try reader.read(UInt8.self)) else {
            throw .invalid(field: "node state", offset: stateOffset)
        }
        self.init(id: id, zone: zone, weight: weight, state: state)
    }
}
