import Catalog
import DriveAccess
import Gateway
import HTTPTransport
import ObjectAccess
import Primitives

/// The plain buckets and the drives, as one request's sender reaches them.
struct ObjectStores {
    let plain: ObjectAccess
    /// It is `nil` for a sender who cannot have permissions in drives.
    private let drives: DriveObjects?

    init(_ drives: DriveAccess, for principal: Principal?, _ exchange: APIExchange) {
        self.plain = drives.objects
        self.drives = principal?.subject(at: exchange.auditAddress)
            .map { DriveObjects(drives, for: $0) }
    }

    /// Returns the store that resolves a bucket's keys.
    func store(of name: BucketName, deadline: Instant) async throws -> any ObjectStore {
        try self.store(of: await self.plain.buckets.cachedBucket(name, deadline: deadline))
    }

    /// Does the same for a bucket that has just been looked up.
    func store(of bucket: Bucket) throws -> any ObjectStore {
        guard bucket.isDrive else { return self.plain }
        guard let drives = self.drives else { throw Denial.role }
        return drives
    }
}
