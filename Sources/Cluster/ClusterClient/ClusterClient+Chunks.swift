import Catalog
import ChunkProtocol
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The life of chunks, as stores and readers take part in it.
extension ClusterClient {
    /// What the group that owns a chunk's slot knows of the chunk.
    package func state(
        of chunk: ChunkKey, deadline: Instant
    ) async throws(ClusterError) -> ChunkState {
        while true {
            let group = try await self.owner(of: chunk.slot, deadline: deadline)
            let answer = try await self.query(
                ChunkStatesQuery([chunk]), in: group, freshness: .linearizable, deadline: deadline)
            guard let states = answer.found, let state = states.first
            else {
                throw .malformed("asking for a chunk gave \(answer)")
            }
            guard case .slotNotOwned = state else { return state }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// What a store says of itself; nil where it does not answer.
    package func storeStatus(of node: NodeID, by deadline: Instant) async -> StoreStatus? {
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.peers.call(
                node, PeerRequest(kind: StoreCallKind.status, head: []), deadline: deadline)
        } catch { return nil }
        do throws(FormatError) { return try StoreStatus(decoding: response.head) } catch {
            return nil
        }
    }

    /// Whether a node's process responds to a call by the deadline, whatever its roles.
    package func responds(_ node: NodeID, by deadline: Instant) async -> Bool {
        do throws(CallError) {
            _ = try await self.peers.call(
                node, PeerRequest(kind: StoreCallKind.status, head: []), deadline: deadline)
            return true
        } catch {
            if case .refused = error { return true }
            return error == .overloaded
        }
    }

    /// Has a command decided in one group that may be repeated without harm: one that concerns the whole
    /// group, or chunks of many slots.
    package func propose<Asked: Command>(
        _ command: Asked, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> Result<Asked.Outcome, CommandRefusal> {
        let result = try await self.propose(AnyCommand(command), in: group, deadline: deadline)
        do throws(CommandRefusal) { return .success(try result.outcome(of: Asked.self)) } catch {
            return .failure(error)
        }
    }

    /// The same for a command whose type is not known here.
    package func propose(
        _ command: AnyCommand, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> CommandResult {
        invariant(command.mayRepeat, "without an identity only what may be repeated is sent")
        self.counters.commands.add()
        return try await self.decide(
            CatalogCommand(operation: command), in: group, deadline: deadline
        ).result
    }
}
