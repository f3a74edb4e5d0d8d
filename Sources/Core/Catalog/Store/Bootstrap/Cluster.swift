import Primitives
import Wire

/// The cluster's row in group 0.
@Wire public struct Cluster: WireMessage, Equatable {
    public let id: ClusterID
    public let created: Timestamp
    /// The initial access key, until its data group has stored it.
    public internal(set) var firstAccessKey: AccessKey?
}
