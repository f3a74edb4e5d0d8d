import Catalog
import ClusterClient
import ObjectAccess
import Primitives

extension DriveAccess {
    /// Begins to watch drives. The caller ends the watch by `bytes.driveWatchers.end`.
    package func watch(
        _ drives: Set<BucketName>, deadline: Instant
    ) async throws(DriveError) -> DriveWatch {
        do throws(AccessError) {
            return try await self.bytes.metadata.asking { () throws(ClusterError) in
                try await self.bytes.driveWatchers.watch(Array(drives), deadline: deadline)
            }
        } catch { throw .access(error) }
    }
}
