import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

extension APIExchange {
    /// Requires that the `LinkRules` allow a signed URL into a drive, while the request runs.
    ///
    /// - Throws: 403 if they don't.
    func requireLinkRules(forURLUntil expires: Timestamp, _ access: ObjectAccess) async throws {
        @Sendable func violation(_ deadline: Instant) async throws -> LinkRuleError? {
            try await access.linkRules(deadline: deadline)
                .violation(byURLFor: expires - access.metadata.cluster.clock.time)
        }
        if let error = try await violation(self.deadline) {
            throw Refusal(.forbidden, error.message)
        }
        self.authorization.require(.linkRules) { try await violation($0) == nil }
    }
}
