import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import Telemetry

/// The parts of its process that a meta node uses.
struct MetaServices: Sendable {
    let environment: any Environment
    let loop: any EventLoop
    let stores: any StoreFactory
    let peers: any Peers
    let secrets: MetaSecrets
    let end: ProcessEnd
    /// The way to other groups.
    let cluster: ClusterClient
    /// The latest layout that the process knows. Nil before there is one.
    let layout: @Sendable () -> Layout?
    /// The latest table of groups that the process knows. Nil before there is one.
    let groupTable: @Sendable () -> GroupTable?
    /// The offsets of this node's clock from the others'.
    let clock: ClockView
    let logger: Logger
}
