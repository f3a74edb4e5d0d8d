import Catalog
import ClusterClient
import Primitives

/// Sends commands and queries to the metadata groups, under a request's authorization.
package struct Metadata: Sendable {
    let cluster: ClusterClient
    /// A request's authorization is confirmed before every command.
    package let authority: Authority

    /// The client itself, which no authorization limits. APIs have a `ClusterView` instead.
    @_spi(Unrestricted) public var unrestrictedClient: ClusterClient { self.cluster }

    /// Returns access for work that no request's authorization limits.
    static func system(_ cluster: ClusterClient) -> Metadata {
        Metadata(cluster: cluster, authority: .system)
    }

    /// Submits a command and returns its outcome. The command is dropped if the authorization is
    /// revoked or the client disconnects while it waits.
    ///
    /// - Throws: A `Denial` if the authorization was revoked; `.unavailable` or `.diskFull` if
    ///   the command was not applied; `.outcomeUnknown` if it may have been.
    package func submit<C: Command>(_ command: C, deadline: Instant) async throws -> C.Outcome {
        if C.rules.destroysHistory, case .request(let authorization) = self.authority,
            !PlantedBug.purgeWithoutSignIn.isPlanted
        {
            try await authorization.requireRecentSignIn()
        }
        do throws(ClusterError) {
            guard case .request(let authorization) = self.authority else {
                return try await self.cluster.submit(command, deadline: deadline)
            }
            let outcome = try await self.cluster.submit(command, deadline: deadline) {
                () async throws(ClusterError) in
                do { try await authorization.confirm(by: deadline) } catch {
                    throw .unavailable("\(error)")
                }
                try authorization.requireClient()
            }
            // Uploads and their parts are invisible until another command completes them.
            if C.self != OpenUpload.self, C.self != PutPart.self, C.self != KeepParts.self {
                authorization.noteWrite()
            }
            if let denied = command.denied(in: outcome) { authorization.noteRefusal(of: denied) }
            return outcome
        } catch {
            // The closure above can only throw a `ClusterError`, so it reports a revocation as
            // `.unavailable`. Throw the denial instead, or the client would retry.
            if case .unavailable = error, case .request(let authorization) = self.authority,
                let denial = authorization.denial
            {
                throw denial
            }
            throw AccessError(error)
        }
    }

    /// Does for work that outlives its request what `submit` does for a command. Call it before the
    /// work makes its first change.
    ///
    /// - Throws: A `Denial` if the authorization was revoked, or `.unavailable` if that is
    ///   unknown or the client has disconnected.
    package func authorizeJob(deadline: Instant) async throws {
        guard case .request(let authorization) = self.authority else { return }
        try await authorization.confirm(by: deadline)
        try authorization.requireClient()
        authorization.noteWrite()
    }

    /// Runs a query on the group that owns its slot.
    ///
    /// - Throws: `ClusterError` if the group doesn't respond before the deadline.
    package func query<Q: Query>(
        _ query: Q, deadline: Instant
    ) async throws -> QueryResult<Q.Answer> {
        let result = try await self.cluster.query(query, deadline: deadline)
        // A drive answers alike for a missing item and a hidden one. Remember the query, so that
        // `DenialLog` can find out after the response which it was.
        var isRefused = if case .found = result { false } else { true }
        if Q.self == UploadPreflightQuery.self {
            isRefused = isRefused || (result.found as? UploadPreflight)?.refusal != nil
        }
        if isRefused, query is any SubjectQuery, case .request(let authorization) = self.authority {
            authorization.noteRefusal(of: query)
        }
        return result
    }

    /// Runs a query that has an answer if its bucket exists, or else throws `.noSuchBucket`.
    func query<Q: Query>(
        _ query: Q, about bucket: BucketName, deadline: Instant
    ) async throws -> Q.Answer {
        guard let answer = try await self.query(query, deadline: deadline).found else {
            throw AccessError.noSuchBucket(bucket)
        }
        return answer
    }

    /// Throws `.upgradeRequired` unless the cluster has reached a version.
    package func require(_ version: ClusterVersion, deadline: Instant) async throws {
        guard try await self.cluster.hasReached(version, by: deadline) else {
            throw AccessError.upgradeRequired(version)
        }
    }
}
