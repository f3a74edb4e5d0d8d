import Catalog
import ClusterClient
import Primitives

/// Commands and queries for the groups, with their faults as `AccessError`.
package struct Metadata: Sendable {
    package let cluster: ClusterClient
    /// Must be valid for every command; `nil` for work that belongs to no request.
    package internal(set) var lease: AccessLease?

    package func submit<Asked: Command>(
        _ command: Asked, deadline: Instant
    ) async throws(AccessError) -> Asked.Outcome {
        try await self.lease?.validate()
        return try await self.asking { () throws(ClusterError) in
            try await self.cluster.submit(command, deadline: deadline)
        }
    }

    package func query<Asked: Query>(
        _ query: Asked, deadline: Instant
    ) async throws(AccessError) -> QueryResult<Asked.Answer> {
        try await self.asking { () throws(ClusterError) in
            try await self.cluster.query(query, deadline: deadline)
        }
    }

    package func asking<Value>(
        _ ask: () async throws(ClusterError) -> Value
    ) async throws(AccessError) -> Value {
        do throws(ClusterError) { return try await ask() } catch { throw AccessError(error) }
    }
}
