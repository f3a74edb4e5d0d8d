import Placement
import Primitives
import Wire

/// A node's row in group 0.
package struct NodeRecord: Equatable, Sendable {
    package private(set) var descriptor: NodeDescriptor
    /// The node's peer address, as `host:port`. A cache node doesn't listen on it.
    package internal(set) var address: String
    package let roles: NodeRoles
    /// The ports that the node's edge last listened on, or `nil` if it has never run one.
    package internal(set) var edgePorts: EdgePorts?
    /// The settings of a cache node, or `nil` for any other node.
    package var cacheSite: CacheSite?

    package init(
        descriptor: NodeDescriptor, address: String, roles: NodeRoles, cacheSite: CacheSite? = nil
    ) {
        self.descriptor = descriptor
        self.address = address
        self.roles = roles
        self.cacheSite = cacheSite
    }

    package var id: NodeID { self.descriptor.id }

    /// Whether the node was removed permanently.
    package var isRemoved: Bool { self.descriptor.state == .removed }

    /// Whether other nodes call this one. Nobody calls a cache node.
    package var isPeer: Bool { !self.isRemoved && !self.roles.contains(.cache) }

    /// Returns the scheme and host of the node's edge, or `nil` if it has never run one.
    package func edgeURL(prefersHTTPS: Bool) -> String? {
        guard let ports = self.edgePorts, let colon = self.address.lastByteIndex(of: ":") else {
            return nil
        }
        let host = self.address[..<colon]
        if prefersHTTPS, let port = ports.https { return "https://\(host):\(port)" }
        return "http://\(host):\(ports.http)"
    }

    /// Returns a copy with a different state.
    package func with(_ state: NodeState) -> NodeRecord {
        var record = self
        record.descriptor = self.descriptor.with(state)
        return record
    }
}

extension NodeRecord: WireMessage {
    /// Version 2 appends the edge's ports. A record without them is written as version 1.
    /// A cache node's record has its site after the roles.
    private static let versionWithPorts: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.edgePorts == nil ? 1 : Self.versionWithPorts)
        writer.write(self.descriptor)
        writer.writeString(self.address)
        writer.write(self.roles.rawValue)
        if self.roles.contains(.cache) { writer.writeOptionalMessage(self.cacheSite) }
        if let edgePorts { writer.write(edgePorts) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithPorts)
        let descriptor = try NodeDescriptor(from: &reader)
        let address = try reader.readString(field: "address", limit: CatalogLimits.addressBytes)
        let at = reader.offset
        let roles = NodeRoles(rawValue: try reader.read())
        guard roles.isValid else { throw .invalid(field: "roles", offset: at) }
        self.init(descriptor: descriptor, address: address, roles: roles)
        if roles.contains(.cache) { self.cacheSite = try reader.readOptionalMessage() }
        if version >= Self.versionWithPorts { self.edgePorts = try EdgePorts(from: &reader) }
    }
}
