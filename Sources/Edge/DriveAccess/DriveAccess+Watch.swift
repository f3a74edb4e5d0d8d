import Catalog
import ClusterClient
import ObjectAccess
import Primitives

extension DriveAccess {
    /// Begins to watch drives. The caller ends the watch by `bytes.driveWatchers.end`.
    package func watch(
        _ drives: Set<BucketName>, deadline: Instant
    ) async throws(DriveFault) -> DriveWatch {
        do throws(AccessFault) {
            return try await self.bytes.metadata.asking { () throws(ClusterFault) in
                try await self.bytes.driveWatchers.watch(Array(drives), deadline: deadline)
            }
        } catch { throw .access(error) }
    }
}
