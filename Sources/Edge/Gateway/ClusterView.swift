import Catalog
import ClusterClient
import DriveAccess
import IORuntime
@_spi(Unrestricted) import ObjectAccess
import Primitives
import Signing

/// What an API may ask of the cluster besides its drives and buckets. It can't submit a command, so
/// each one goes through services that are bound to the request's authorization.
package struct ClusterView: Sendable {
    private let client: ClusterClient

    package init(_ drives: DriveAccess) { self.client = drives.objects.metadata.cluster }

    package var clock: ClockView { self.client.clock }
    package var health: HealthMonitor { HealthMonitor(self.client) }
    package var missingPackages: MissingPackages { MissingPackages(self.client) }
    package var caches: [CacheOverview] { self.client.caches }
    /// Names the groups that this edge can't reach, for the end of a message. It may be empty.
    package var outageNote: String { self.client.outageNote }

    package func isSupportedByAllNodes(_ version: ClusterVersion) -> Bool {
        self.client.isSupportedByAllNodes(version)
    }

    package func hasReached(_ version: ClusterVersion, by deadline: Instant) async throws -> Bool {
        try await self.client.hasReached(version, by: deadline)
    }

    package func shareLinks(
        _ query: ClusterShareLinksQuery, deadline: Instant
    ) async throws -> Page<NamedShareLink, KeySuffix> {
        try await self.client.index(deadline: deadline).shareLinks(query)
    }

    package func findings(
        _ query: FindingsQuery, deadline: Instant
    ) async throws -> Page<ScanFinding, KeySuffix> {
        try await self.client.index(deadline: deadline).findings(query)
    }

    package func cacheRoute(for address: IPAddress, isSecure: Bool) -> CacheRoute {
        CacheRoute(for: address, isSecure: isSecure, in: self.client)
    }

    /// Returns the public keys that verify signed URLs.
    package func urlKeys(deadline: Instant) async throws -> [URLKey] {
        try await self.client.urlKeys(deadline: deadline)
    }

    /// Adds and reads the notes that a leader keeps in memory on a sync client.
    package func syncNotes(
        _ request: SyncNotesRequest, deadline: Instant
    ) async throws -> SyncNotesPage {
        try await self.client.syncNotes(request, deadline: deadline)
    }
}

extension Metadata {
    var cluster: ClusterClient { self.unrestrictedClient }
}
