import Catalog
import ClusterClient
import Primitives

/// Commands and queries for the groups, with their faults as `AccessFault`.
package struct Metadata: Sendable {
    package let cluster: ClusterClient
    /// Must be valid for every command; `nil` for work that belongs to no request.
    package internal(set) var lease: AccessLease?

    package func submit<Asked: Command>(
        _ command: Asked, deadline: Instant
    ) async throws(AccessFault) -> Asked.Outcome {
        try await self.lease?.validate()
        return try await self.asking { () throws(ClusterFault) in
            try await self.cluster.submit(command, deadline: deadline)
        }
    }

    package func query<Asked: Query>(
        _ query: Asked, deadline: Instant
    ) async throws(AccessFault) -> QueryResult<Asked.Answer> {
        try await self.asking { () throws(ClusterFault) in
            try await self.cluster.query(query, deadline: deadline)
        }
    }

    package func asking<Value>(
        _ ask: () async throws(ClusterFault) -> Value
    ) async throws(AccessFault) -> Value {
        do throws(ClusterFault) { return try await ask() } catch { throw AccessFault(error) }
    }
}
