import IORuntime
import Primitives
import Wire

/// The reason that a connection between nodes was closed.
enum PeerLinkError: Error, Equatable {
    case stream(StreamError)
    case format(FormatError)
    /// The frame violates the protocol in the current state.
    case unexpected(FrameKind)
    /// The peer's identity does not match its certificate, or is not the expected one.
    case wrongPeer(declared: NodeID)
    /// The peer runs a release with a different protocol version.
    case versionMismatch(version: Int)
    /// The peer was removed from the cluster.
    case revoked(NodeID)
    /// This node talks to another process with the peer's identity.
    case duplicate(NodeID)
}

extension PeerLinkError: CustomStringConvertible {
    var description: String {
        switch self {
        case .stream(let error): "\(error)"
        case .format(let error): "malformed frame: \(error)"
        case .unexpected(let kind): "protocol violation: unexpected frame of type \(kind.rawValue)"
        case .wrongPeer(let node):
            "the identity of node \(node) does not match its certificate or address"
        case .versionMismatch(let version):
            "the peer uses protocol version \(version) and this node uses "
                + "\(Hello.currentVersion); run the same release on all nodes"
        case .duplicate(let node): "another process is connected as node \(node)"
        case .revoked(let node): "node \(node) was removed from the cluster"
        }
    }
}
