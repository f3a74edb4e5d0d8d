import Catalog
import PeerTransport
import Primitives
import Wire

/// Asks a node whether it leads a group. It is answered from memory, without a heartbeat round.
@Wire package struct ProbeRequest: LeaderCall {
    package typealias Answer = LedGroups
    package static let kind = MetaCallKind.probe

    package let group: GroupID
}

/// All groups that a node leads with a responsive quorum, including the requested one.
@Wire package struct LedGroups: WireMessage, Equatable {
    @Limit(CatalogLimits.groups) package let groups: [GroupID]
}

/// A call that travels through a voter. Its response comes back unchanged.
package struct ForwardedCall: Equatable, Sendable {
    /// The leader, on the way to the voter (`MetaCallKind.forward`). The original caller, on the
    /// way from the voter (`MetaCallKind.forwarded`).
    package let node: NodeID
    package let request: PeerRequest

    package init(_ request: PeerRequest, node: NodeID) {
        self.node = node
        self.request = request
    }

    /// Unwraps a call.
    ///
    /// - Throws: `FormatError` if the head is malformed.
    package init(unwrapping wrapped: PeerRequest) throws(FormatError) {
        var reader = ByteReader(wrapped.head[...])
        self.node = NodeID(try reader.read())
        let kind: UInt16 = try reader.read()
        let head = Array(try reader.readBytes(field: "head"))
        try reader.finish()
        self.request = PeerRequest(kind: kind, head: head, body: wrapped.body)
    }

    /// Returns the request for one of the two hops.
    package func wrapped(as kind: UInt16) -> PeerRequest {
        var writer = ByteWriter()
        writer.write(self.node.rawValue)
        writer.write(self.request.kind)
        writer.writeBytes(self.request.head)
        return PeerRequest(kind: kind, head: writer.bytes, body: self.request.body)
    }
}
