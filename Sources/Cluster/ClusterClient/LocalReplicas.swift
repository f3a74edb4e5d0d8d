import Catalog
import IORuntime
import PeerTransport
import Primitives

/// Direct access to the replicas in this process.
///
/// A call to this node would be encoded, passed to Raft's loop and decoded, as would its answer.
/// This is an edge's only shortcut to the local meta role. It reveals nothing that a call wouldn't.
package protocol LocalReplicas: Sendable {
    /// How often a replica has been fenced. Its earlier answers may have been wrong.
    var fenceCount: UInt64 { get }

    /// Answers one of this node's own queries on the caller's loop, exactly as for another node.
    ///
    /// - Throws: `CallError` if the state can't be read, or there is no answer by the deadline.
    func answer(
        _ request: QueryRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<QueryAnswer>

    /// Does the same for a read index.
    func answer(
        _ request: ReadIndexRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<LogIndex>

    /// Does the same for commands.
    func answer(
        _ request: ProposeRequest, by deadline: Instant
    ) async throws(CallError) -> ProposeResponse

    /// Does the same for a bucket's key.
    func answer(
        _ request: BucketKeyRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<BucketKeyResponse>

    /// Does the same for a signing key.
    func answer(
        _ request: SigningKeyRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SigningKeyResponse>

    /// Does the same for a SigV2 signature.
    func answer(
        _ request: SigV2CheckRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SigV2CheckResult>

    /// Does the same for the notes on a sync client.
    func answer(
        _ request: SyncNotesCall, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SyncNotesPage>

    /// Answers a long poll for invalidations, and waits on the caller's loop.
    func answer(_ request: FollowRequest, on loop: any EventLoop) async -> FollowResponse

    /// Returns a group's commit index if this node is its only voter. Never blocks.
    func soleVoterReadIndex(of group: GroupID) -> LogIndex?

    /// Returns a lower bound of a replica's applied index, or `nil` unless it isn't fenced, and
    /// follows a leader whose history is known to be its own. Never blocks.
    func followerIndex(of group: GroupID) -> LogIndex?

    /// Waits until `followerIndex` has reached a read index. Returns whether it has, and is known
    /// to have applied the same entries as the leader.
    func awaitFollower(
        of group: GroupID, reaching point: ReadPoint, atMost span: Duration, on loop: any EventLoop
    ) async -> Bool

    /// Answers from memory. Never blocks.
    func answerFromMemory(_ query: AnyQuery, in group: GroupID) -> QueryAnswer?

    /// Answers in the blocking pool, or returns `nil` if that fails. It hangs if the disk does.
    ///
    /// - Parameter loop: The caller's loop.
    func answerFromDisk(
        _ query: AnyQuery, in group: GroupID, on loop: any EventLoop
    ) async -> QueryAnswer?

    /// Returns a group that has been applying the same entries for several seconds, if any.
    func stalledGroup() async -> GroupID?
}
