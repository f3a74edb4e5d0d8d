// Gateway holds what all APIs of an edge share, independent of their protocols: authentication,
// authorization, errors, conditional and range requests, and CORS.
//
// Start with `Gateway`, which turns a `Credential` into access to drives and buckets, and
// `EdgeAPI`, which every API implements. `APIExchange` is one request and its response, and
// `Refusal` an error response. An API returns stored content as a `Download`, and `LeaseTable` lets
// caches repeat it without the API. `ops/design/access.md` follows a GET through all of them.

import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// The only way from an API to drives and buckets.
///
/// An API doesn't have the edge's services. It presents a request's credential, and gets services
/// that stop working when that credential does.
package final class Gateway: Sendable {
    /// The edge's own services, which no authorization limits. APIs can't see them.
    let drives: DriveAccess
    let signatures: RequestAuthenticator
    package let users: UserAuthenticator
    package let urls: SignedURLAuthenticator
    package let driveURLs: DriveURLs
    package let buckets: BucketAuthorizer

    package var environment: any Environment { self.drives.environment }
    package var cluster: ClusterView { ClusterView(self.drives) }

    /// - Parameter maxPublicCache: The longest time for which a link may allow public caching.
    package init(
        _ drives: DriveAccess, leases: LeaseTable, failures: FailedSignIns, callTimeout: Duration,
        maxPublicCache: Duration, registry: MetricsRegistry
    ) {
        let (environment, cluster) = (drives.environment, drives.objects.metadata.cluster)
        self.drives = drives
        self.signatures = RequestAuthenticator(
            environment: environment, cluster: cluster, failures: failures)
        self.users = UserAuthenticator(
            environment: environment, cluster: cluster, passwords: drives.passwords,
            failures: failures, callTimeout: callTimeout)
        self.urls = SignedURLAuthenticator(
            environment: environment, cluster: cluster, registry: registry)
        self.driveURLs = DriveURLs(self.urls, self.users, drives, maxPublicCache: maxPublicCache)
        self.buckets = BucketAuthorizer(drives.objects, leases: leases)
    }

    /// Verifies a request's credential, now and for as long as the request runs, and charges the
    /// request to its sender.
    ///
    /// - Parameter lookups: For the first check. By default it uses the edge's caches.
    /// - Throws: What the credential's `verify` throws.
    package func authorize<C: Credential>(
        _ credential: C, for exchange: APIExchange, _ lookups: Lookups? = nil
    ) async throws -> Authorized<C.Holder> {
        let identity: Identity<C.Holder>
        do {
            identity = try await credential.verify(lookups ?? exchange.lookups, since: nil)
        } catch {
            // A WebSocket has no error response that would carry it.
            exchange.denial = Refusal(of: error).denial
            throw error
        }
        exchange.denial = nil
        exchange.charge(identity.sender)
        await LoopAccount.awaitTurn()
        exchange.authorization.setCredential(within: identity.limits, servesStale: C.servesStale) {
            do { _ = try await credential.verify($0, since: identity) } catch {
                let refusal = Refusal(of: error)
                if refusal.status.isTransient { throw error }
                throw refusal.denial ?? .failed(refusal.message)
            }
        }
        if let check = identity.recentSignIn { exchange.authorization.setRecentSignIn(check) }
        return self.anonymous(exchange).map { identity.holder }
    }

    /// Returns the services for a request that has no credential.
    package func anonymous(_ exchange: APIExchange) -> Authorized<Void> {
        Authorized(
            holder: (), drives: DriveAccess(self.drives, authorization: exchange.authorization))
    }
}
