import Catalog
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Calls that keep an edge's caches valid: read indexes, invalidations and local reads.
extension ClusterClient {
    /// Returns the group's commit index, confirmed after this call began.
    ///
    /// - Parameter replica: The replica that the caller will wait for.
    /// - Throws: `ClusterError.unavailable` if no leader answers by the deadline.
    package func readIndex(
        of group: GroupID, for replica: NodeID? = nil, deadline: Instant
    ) async throws(ClusterError) -> LogIndex {
        self.counters.readIndexes.add()
        return try await self.callLeader(
            of: group, ReadIndexRequest(group: group, replica: replica), deadline: deadline)
    }

    /// Returns a read index without waiting, or `nil` unless this node is the group's only voter.
    package func soleVoterReadIndex(of group: GroupID) -> LogIndex? {
        self.state.withLock { $0.localReplicas }?.soleVoterReadIndex(of: group)
    }

    /// Long-polls a replica for the invalidations of the entries after `after`.
    ///
    /// - Parameter loop: The caller's loop.
    /// - Throws: `CallError` if the call fails. It is not retried.
    package func follow(
        _ group: GroupID, after: LogIndex, at node: NodeID, on loop: any EventLoop,
        deadline: Instant
    ) async throws(CallError) -> FollowResponse {
        let request = FollowRequest(group: group, after: after)
        if node == self.node, let replicas = self.state.withLock({ $0.localReplicas }) {
            let response = await replicas.answer(request, on: loop)
            // A canceled poll returns at once, and its caller would spin.
            if Task.isCancelled { throw .cancelled(mayHaveRun: true) }
            return response
        }
        let head = request.encoded
        let response = try await self.call(
            GroupRoutes.Route(node), PeerRequest(kind: MetaCallKind.follow, head: head),
            deadline: deadline)
        do throws(FormatError) { return try FollowResponse(decoding: response.fittedMessage) } catch
        {
            throw .malformed(error)
        }
    }

    /// Answers a possibly stale query from the local replica's memory. Returns `nil` if there is no
    /// replica or it would need the disk. No `Basis` records it, so the caller must confirm the
    /// answer, and note it.
    package func queryLocalReplica(_ query: AnyQuery, in group: GroupID) -> QueryAnswer? {
        self.state.withLock { $0.localReplicas }?.answerFromMemory(query, in: group)
    }

    /// How long a lookup on the local disk may take. A scan has the time of an attempt.
    private static let localLookupTimeout: Duration = .milliseconds(50)
    /// How long the local disk is still bypassed after an overdue read has ended.
    private static let localDiskBackoff: Duration = .seconds(1)

    /// This node's replicas, unless their disk is being bypassed.
    var responsiveReplicas: (any LocalReplicas)? {
        self.state.withLock { $0.overdueLocalReads == 0 ? $0.localReplicas : nil }
    }

    /// Answers a possibly stale query from the local replica's disk, in the current tenant's turn.
    ///
    /// - Parameter loop: The caller's loop.
    /// - Returns: `nil` if there is no replica, or its disk is slow or fails.
    package func queryLocalDisk(
        _ query: AnyQuery, in group: GroupID, on loop: any EventLoop, by deadline: Instant
    ) async -> QueryAnswer? {
        guard let replicas = self.responsiveReplicas else { return nil }
        let isLookup = query.rules.mayAnswerFromMemory
        let end = loop.now + (isLookup ? Self.localLookupTimeout : self.settings.attemptTimeout)
        // A read of a hung disk can't be interrupted, so it needs a task that can be left behind.
        let result = OneShot<QueryAnswer?>()
        let read = loop.spawn(for: TenantContext.current.detached, isShared: true) {
            result.send(await replicas.answerFromDisk(query, in: group, on: loop))
        }
        if let answer = await result.receive(on: loop, by: min(end, deadline)) { return answer }
        read.cancel()
        if Task.isCancelled || deadline < end { return nil }
        self.state.withLock { $0.overdueLocalReads += 1 }
        loop.spawn {
            await read.finished()
            do { try await loop.sleep(for: Self.localDiskBackoff) } catch {}
            self.state.withLock { $0.overdueLocalReads -= 1 }
        }
        return nil
    }

    /// How often one of this node's replicas has been fenced.
    package var localFenceCount: UInt64 {
        self.state.withLock { $0.localReplicas }?.fenceCount ?? 0
    }

    /// Returns a group whose replica on this node is stuck applying its log, if there is one.
    package func stalledGroup() async -> GroupID? {
        await self.state.withLock { $0.localReplicas }?.stalledGroup()
    }

    /// Enables reads from this node's replicas without a call.
    package func use(_ replicas: any LocalReplicas) {
        self.state.withLock { $0.localReplicas = replicas }
    }

    /// Runs a linearizable query at the leader, with a lower bound of its applied index.
    package func queryLeader(
        _ query: AnyQuery, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> (answer: CatalogAnswer, applied: LogIndex) {
        let request = QueryRequest(group: group, freshness: .linearizable, query: query)
        let found = try await self.answer(request, deadline: deadline)
        return (found.answer, found.applied)
    }

    /// Returns the replicas that can be followed, in order of preference: the local one, then the
    /// others, rotated by node ID to spread the load, with suspects last. Uses the configured meta
    /// nodes until a group table is known.
    package func replicasToFollow(in group: GroupID) -> [NodeID] {
        let descriptor = self.groupTable?.descriptor(of: group)
        let (voters, former) = (descriptor?.replicas ?? [], descriptor?.formerVoters ?? [])
        let nodes = (voters.isEmpty ? self.settings.metaNodes : voters).sorted()
        let others = nodes.filter { $0 != self.node }
        let first = others.firstIndex { $0 > self.node } ?? 0
        let rotated = nodes.filter { $0 == self.node } + others[first...] + others[..<first]
        let order = rotated.filter(former.contains) + rotated.filter { !former.contains($0) }
        return self.state.withLock { state in
            order.filter { !state.routes.isSuspect($0) } + order.filter(state.routes.isSuspect)
        }
    }
}
