import ClusterClient
import PeerTransport

/// The duties and calls of a meta node that use servers outside the cluster.
///
/// They need a leadership or the master keys, so they run on meta nodes. But replication doesn't
/// depend on them, so they are in a module above this one, and the node is given them as it opens.
package protocol MetaPlugin: Sendable {
    /// Starts duties for a new leadership. This runs within a turn, so it must not block.
    func startDuties(_ lead: LeaderContext)

    /// Handles a call of the kind `signOn`, `testConfig` or `acmeCertificate`, which `caller` may
    /// send. An error becomes a refusal, as `CallFailure` describes.
    func answer(_ request: PeerRequest, from caller: Caller, on meta: MetaNode) async throws
        -> PeerReply
}
