import Catalog
import Primitives

/// The result of a delete that doesn't specify a version.
package enum Deletion: Equatable, Sendable {
    /// The object was removed.
    case gone
    /// The bucket is versioned, and this delete marker now hides the object.
    case hidden(by: VersionID)
}

extension ObjectAccess {
    /// Permanently deletes a version or a delete marker. Succeeds if it doesn't exist.
    ///
    /// - Returns: Whether it was a delete marker.
    /// - Throws: `.noSuchBucket`, or `BucketRefusal` if the version is locked.
    package func delete(
        _ version: VersionName, of key: ObjectKey, in bucket: BucketName,
        bypassesGovernance: Bool = false, audit: AuditEntry? = nil, deadline: Instant
    ) async throws -> Bool {
        let delete = DeleteVersion(
            bucket: bucket, key: key, version: version, bypassesGovernance: bypassesGovernance,
            audit: audit)
        switch try await self.metadata.submit(delete, deadline: deadline) {
        case .versionDeleted(let wasMarker): return wasMarker
        case .bucketRefused(let refusal): throw refusal
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Returns one page of versions, which reflects every write acknowledged before the call.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func list(_ list: ListVersions, deadline: Instant) async throws -> VersionPage {
        try await self.metadata.query(VersionsQuery(list), about: list.bucket, deadline: deadline)
    }

    /// Returns the key's latest version if it is a delete marker, and `nil` otherwise.
    package func deleteMarker(
        hiding key: ObjectKey, in bucket: BucketName, deadline: Instant
    ) async throws -> VersionID? {
        let list = ListVersions(bucket: bucket, prefix: key.utf8, limit: 1)
        let first = try await self.list(list, deadline: deadline).entries.first
        guard let first, first.key == key, case .deleteMarker(_, let marker, _) = first.content
        else { return nil }
        return marker
    }
}
