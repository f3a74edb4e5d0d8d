import Catalog
import Primitives

/// The outcome of a delete that names no version.
package enum Deletion: Equatable, Sendable {
    /// Nothing is left.
    case gone
    /// The bucket keeps the versions; this delete marker hides them.
    case hidden(by: VersionID)
}

/// Versions of objects by their names.
extension ObjectAccess {
    /// Deletes a version or delete marker for good; succeeds if there is none of the name. Returns
    /// whether it was a delete marker.
    package func delete(
        _ version: VersionName, of key: ObjectKey, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> Bool {
        let delete = DeleteVersion(bucket: bucket, key: key, version: version)
        switch try await self.metadata.submit(delete, deadline: deadline) {
        case .versionDeleted(let wasMarker): return wasMarker
        case .noSuchBucket: throw .noSuchBucket(bucket)
        }
    }

    /// One page of a listing. A page shows every write that was acknowledged before the call.
    package func list(
        _ list: ListVersions, deadline: Instant
    ) async throws(AccessError) -> VersionPage {
        switch try await self.metadata.query(VersionsQuery(list), deadline: deadline) {
        case .found(let page): return page
        case .noSuchBucket, .absent: throw .noSuchBucket(list.bucket)
        }
    }

    /// The delete marker that hides a key's versions; nil if none does.
    package func deleteMarker(
        hiding key: ObjectKey, in bucket: BucketName, deadline: Instant
    ) async throws(AccessError) -> VersionID? {
        let list = ListVersions(bucket: bucket, prefix: key.utf8, limit: 1)
        let first = try await self.list(list, deadline: deadline).entries.first
        guard let first, first.key == key, case .deleteMarker(_, let marker, _) = first.content
        else { return nil }
        return marker
    }
}
