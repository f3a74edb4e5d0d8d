import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Telemetry

/// A meta node's dependencies within its process.
struct MetaServices: Sendable {
    let environment: any Environment
    let loop: any EventLoop
    let stores: any StoreFactory
    let peers: any Peers
    let secrets: MetaSecrets
    let end: FatalExit
    /// The client for calls to other groups.
    let cluster: ClusterClient
    /// Returns the latest known group table, if any.
    let groupTable: @Sendable () -> GroupTable?
    let logger: Logger
    let queries: QueryLanes
    let plugin: any MetaPlugin
    let setAside: SetAsideReplicas
    let relay: RelayCalls
    let deadlines: WaitDeadlines
}
