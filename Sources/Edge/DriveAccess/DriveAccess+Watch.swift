import Catalog
import ClusterClient
import ObjectAccess
import Primitives

extension DriveAccess {
    /// Starts watching drives for changes. The caller must call `objects.driveWatchers.end`
    /// afterwards.
    package func watch(
        _ drives: Set<BucketName>, deadline: Instant
    ) async throws(DriveError) -> DriveWatch {
        do throws(AccessError) {
            return try await self.objects.metadata.mappingErrors { () throws(ClusterError) in
                try await self.objects.driveWatchers.watch(Array(drives), deadline: deadline)
            }
        } catch { throw .access(error) }
    }
}
