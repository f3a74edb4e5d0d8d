import Catalog
import ClusterClient
import IORuntime
import Primitives

extension BackupRun {
    /// Throws `BackupError.insideCluster` if the destination is one of this cluster's own buckets.
    ///
    /// The endpoint's name proves nothing, because any proxy may lead here. Nor do equal names and
    /// keys, since two clusters may have been created with the same settings. So if this cluster
    /// has a bucket of that name, an empty object with a random name is written to the destination,
    /// and looked for in this cluster's own metadata.
    func requireOutsideCluster() async throws {
        guard let target = (self.storage.base as? S3Storage)?.bucket,
            let name = BucketName(target.name), let bucket = try await self.find(BucketQuery(name))
        else { return }
        let probe = "probe-" + Hex.encode(self.environment.randomBytes(8))
        guard let key = ObjectKey(target.prefix + probe) else { return }
        try await self.storage.write(probe, [])
        let isOwn: Result<Bool, any Error>
        do { isOwn = .success(try await self.has(key, in: bucket)) } catch {
            isOwn = .failure(error)
        }
        do { try await self.storage.remove(probe) } catch {
            // A key that may not delete can still create backups.
            self.report("cannot remove \(probe): \(error)")
        }
        if try isOwn.get() { throw BackupError.insideCluster(location: self.storage.location) }
    }

    private func has(_ key: ObjectKey, in bucket: Bucket) async throws -> Bool {
        guard bucket.isDrive else {
            let query = ObjectQuery(key, in: bucket.name, withManifest: false)
            return try await self.find(query) != nil
        }
        guard let path = ItemPath(key: key), let owner = UserName(bucket.owner.text) else {
            return false
        }
        let query = OwnerQueries(about: bucket.name, ownedBy: owner).item(at: path)
        return try await self.find(query) != nil
    }

    private func find<Q: Query>(_ query: Q) async throws -> Q.Answer? {
        let deadline = self.environment.now + ActiveHold.callTimeout
        do {
            return try await self.cluster.query(query, deadline: deadline).found
        } catch { throw BackupError.cluster(error) }
    }
}
