import Catalog
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Answers clients' queries from this node's replica while another node leads (Raft thesis §6.4).
///
/// **The problem.** If every edge sent its queries to the leader, that node would read and encode
/// all answers, while its followers hold the same rows.
///
/// **Invariant.** An answer comes from a state that has applied a read index which the leader
/// confirmed after the query began, in the leader's own history (`ReadPoint`). So it reflects every
/// write acknowledged before. In any doubt there is no answer, and the caller asks the leader.
///
/// **Example.** Ada's upload is entry 57, and edge 2 has applied only 55 when she lists her folder
/// there. The leader answers "57" to her and to everybody who asked meanwhile, and sends node 2
/// what it lacks. Once that is applied, her listing reads node 2's rows.
final class FollowerReads: Sendable {
    /// How long a query waits for the replica to apply its read index.
    private static let lagTimeout: Duration = .milliseconds(50)
    /// How long a replica that lagged is bypassed, so that few queries wait for it in vain.
    private static let bypassTime: Duration = .seconds(5)
    /// The longest expected wait for a round to leave. With a distant leader, a query would
    /// otherwise take two of the long round trips instead of one.
    private static let maxRoundDelay: Duration = .milliseconds(10)

    private let rounds: ReadIndexRounds<ReadPoint>
    private let bypassedUntil = Mutex<[GroupID: Instant]>([:])

    init(on loop: any EventLoop) { self.rounds = ReadIndexRounds(on: loop) }

    /// Returns the local replica's answer, or `nil` if the leader must be asked.
    func answer(
        _ request: QueryRequest, through client: ClusterClient, by deadline: Instant
    ) async -> QueryAnswer? {
        let (group, query) = (request.group, request.query)
        guard let replicas = client.responsiveReplicas,
            let before = replicas.followerIndex(of: group), Self.suitsFollower(request),
            client.isKnownToHave(.release04),
            let loop = client.environment.loopRoles.currentClient,
            self.bypassedUntil.withLock({ $0[group] }).map({ $0 <= loop.now }) ?? true,
            self.rounds.delay(in: group) <= Self.maxRoundDelay, request.isWithinLimits,
            let point = await self.readPoint(of: group, through: client, on: loop, by: deadline)
        else { return nil }
        let span = min(Self.lagTimeout, deadline - loop.now)
        // No read index is below an entry that was applied before, unless a restore has taken the
        // log back. The replica would then answer with writes that the restore has undone.
        guard point.index >= before,
            await replicas.awaitFollower(of: group, reaching: point, atMost: span, on: loop)
        else {
            let end = loop.now + Self.bypassTime
            if !Task.isCancelled { self.bypassedUntil.withLock { $0[group] = end } }
            return nil
        }
        var found = client.queryLocalReplica(query, in: group)
        if found == nil {
            found = await client.queryLocalDisk(query, in: group, on: loop, by: deadline)
        }
        // The state may have been replaced by an empty one meanwhile.
        return found.flatMap { $0.applied >= point.index ? $0 : nil }
    }

    /// Returns whether a follower's answer is as good as the leader's.
    ///
    /// The system's queries stay with the leader, which notes some of them, such as a store's for
    /// its deletions. So do those for which it keeps something in memory: a search's index, or the
    /// snapshot of a pass whose next page may be asked for at another edge.
    private static func suitsFollower(_ request: QueryRequest) -> Bool {
        guard request.freshness == .linearizable, TenantContext.current.tenant != .system else {
            return false
        }
        switch CallClass(request.query) {
        case .lookups: return true
        case .scans: return (request.query.query as? any SnapshotQuery)?.snapshot == nil
        case .searches, .commands, .revocations, .bulk: return false
        }
    }

    /// Returns `nil` after a failure, for which the call to the leader will find the right error.
    private func readPoint(
        of group: GroupID, through client: ClusterClient, on loop: any EventLoop,
        by deadline: Instant
    ) async -> ReadPoint? {
        let answer = OneShot<Result<ReadPoint, ClusterError>>()
        self.rounds.join(group) {
            answer.send($0)
        } request: { (end) async throws(ClusterError) in
            client.counters.readIndexes.add()
            let request = ReadPointRequest(group: group, replica: client.node)
            return try await client.callLeader(of: group, request, deadline: end)
        }
        guard case .success(let point)? = await answer.receive(on: loop, by: deadline) else {
            return nil
        }
        return point
    }
}

extension LoopRoles {
    /// The client loop on which the caller runs, if it does.
    package var currentClient: (any EventLoop)? {
        self.clients.first { $0.isIsolatingCurrentContext() == true }
    }
}
