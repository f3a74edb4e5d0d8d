import Catalog
import ChunkProtocol
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Chunk state, store status and group-wide commands.
extension ClusterClient {
    /// Returns a chunk's state from the group that owns its slot. Throws as `query` does.
    package func state(
        of chunk: ChunkKey, deadline: Instant
    ) async throws(ClusterError) -> ChunkState {
        while true {
            let group = try await self.owner(of: chunk.slot, deadline: deadline)
            let answer = try await self.query(
                ChunkStatesQuery([chunk]), in: group, freshness: .linearizable, deadline: deadline)
            guard let states = answer.found, let state = states.first
            else {
                throw .malformed("no chunk state from group \(group)")
            }
            guard case .slotNotOwned = state else { return state }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Returns which groups have work for this store. Throws as `query` does.
    package func work(_ call: StoreWorkCall, deadline: Instant) async throws(ClusterError)
        -> StoreWork
    {
        try await self.callLeader(of: call.group, call, deadline: deadline)
    }

    /// Returns a store's status, or `nil` if it does not answer by the deadline.
    package func storeStatus(of node: NodeID, by deadline: Instant) async -> StoreStatus? {
        let request = PeerRequest(kind: StoreCallKind.status, head: [])
        return await self.peers.ask(node, request, for: StoreStatus.self, deadline: deadline)
    }

    /// Returns whether a node responds by the deadline, whatever its roles.
    ///
    /// - Parameter kind: The kind of the empty request to send.
    package func responds(
        _ node: NodeID, to kind: UInt16 = StoreCallKind.status, by deadline: Instant
    ) async -> Bool {
        do throws(CallError) {
            _ = try await self.peers.call(
                node, PeerRequest(kind: kind, head: []), deadline: deadline)
            return true
        } catch {
            // A node without the store role refuses the default call, which shows that it runs too.
            if case .refused = error { return true }
            return error == .overloaded
        }
    }

    /// Submits an idempotent command to a given group, without a command stream. Use it for
    /// commands that concern a whole group or chunks of several slots.
    ///
    /// - Throws: `ClusterError.unavailable` at the deadline, even if the command was applied;
    ///   `.diskFull` if the group has no space.
    package func propose<C: Command>(
        _ command: C, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> Result<C.Outcome, CommandRefusal> {
        let result = try await self.propose(AnyCommand(command), in: group, deadline: deadline)
        do throws(CommandRefusal) { return .success(try result.outcome(of: C.self)) } catch {
            return .failure(error)
        }
    }

    /// Submits a type-erased idempotent command to a given group.
    package func propose(
        _ command: AnyCommand, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> CommandResult {
        invariant(command.isIdempotent, "only idempotent commands are sent without an identity")
        self.counters.commands.add()
        return try await self.admit(
            CallClass(command.rules), to: group, deadline: deadline, cost: \Decision.cost
        ) { () async throws(ClusterError) in
            try await self.proposeToLeader(
                CatalogCommand(operation: command), in: group, deadline: deadline)
        }.result
    }
}
