import Catalog
import ClusterClient
import Primitives

/// Sends commands and queries to the metadata groups, and reports failures as `AccessError`.
package struct Metadata: Sendable {
    package let cluster: ClusterClient
    /// The lease to validate before every command, or `nil` for work outside a request.
    package internal(set) var lease: AccessLease?

    /// Validates the lease, submits a command and returns its outcome.
    ///
    /// - Throws: `.forbidden` if the lease was revoked; `.unavailable` or `.diskFull` if the
    ///   command was not applied; `.outcomeUnknown` if it may have been.
    package func submit<C: Command>(
        _ command: C, deadline: Instant
    ) async throws(AccessError) -> C.Outcome {
        try await self.lease?.validate()
        return try await self.mappingErrors { () throws(ClusterError) in
            try await self.cluster.submit(command, deadline: deadline)
        }
    }

    /// Runs a query on the group that owns its slot.
    ///
    /// - Throws: `.unavailable` if the group doesn't respond before the deadline.
    package func query<Q: Query>(
        _ query: Q, deadline: Instant
    ) async throws(AccessError) -> QueryResult<Q.Answer> {
        try await self.mappingErrors { () throws(ClusterError) in
            try await self.cluster.query(query, deadline: deadline)
        }
    }

    /// Runs a cluster call and converts its error to an `AccessError`.
    package func mappingErrors<Value>(
        _ ask: () async throws(ClusterError) -> Value
    ) async throws(AccessError) -> Value {
        do throws(ClusterError) { return try await ask() } catch { throw AccessError(error) }
    }
}
