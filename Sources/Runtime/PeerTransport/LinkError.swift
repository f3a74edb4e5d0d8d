import IORuntime
import Primitives
import Wire

/// Why a connection between nodes was given up.
enum LinkError: Error, Equatable {
    case stream(StreamError)
    case format(FormatError)
    /// The frame is not one that its sender may send now.
    case unexpected(FrameKind)
    /// The other end is not who it should be.
    case wrongPeer(claimed: NodeID)
    /// The other end runs another release, which speaks this version.
    case otherRelease(version: Int)
    /// The other end is a node that was removed from the cluster.
    case revoked(NodeID)
}
