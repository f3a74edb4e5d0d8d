package import Primitives
internal import Wire

/// The properties of a node that placement depends on.
package struct NodeDescriptor: Hashable, Sendable {
    package static let zoneLimitBytes = 64
    /// The maximum weight, which keeps any product of a weight and a partition count within 64
    /// bits.
    package static let weightLimit: UInt32 = 1_000_000

    package let id: NodeID
    /// The node's failure domain, such as a rack or a site. The name is opaque.
    package let zone: String
    /// The node's relative capacity, in 1...`weightLimit`. Layouts use its disk size in GiB.
    package let weight: UInt32
    package let state: NodeState

    package init(id: NodeID, zone: String, weight: UInt32 = 1, state: NodeState = .active) {
        self.id = id
        self.zone = zone
        self.weight = weight
        self.state = state
    }

    /// Returns the name of a zone that contains only `node`.
    package static func ownZone(of node: NodeID) -> String { "node-\(node)" }

    /// Returns a copy with a different state.
    package func with(_ state: NodeState) -> NodeDescriptor {
        NodeDescriptor(id: self.id, zone: self.zone, weight: self.weight, state: state)
    }

    package func with(weight: UInt32) -> NodeDescriptor {
        NodeDescriptor(id: self.id, zone: self.zone, weight: weight, state: self.state)
    }
}

/// The state of a node in a layout. Raw values are persisted and must never change.
package enum NodeState: UInt8, Hashable, Sendable {
    /// Stores chunks and accepts new ones.
    case active = 1
    /// Still serves reads, but gets no partitions and is not used as a stand-in.
    case draining = 2
    /// Permanently removed. Its row is retained because IDs are never reused.
    case removed = 3
    /// Unreachable for a long time, so its copies are considered lost until it returns. This state
    /// appears only in layouts, never in node records.
    case silent = 4

    /// Whether the node's copies count towards replication.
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
