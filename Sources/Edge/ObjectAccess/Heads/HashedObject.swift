import CachePolicy
import Catalog
import ClusterClient

/// The name of an object and the hashes that its invalidations have. To compute them takes a pass
/// over the name, so a caller that needs the same object often keeps this value.
package struct HashedObject: Sendable {
    package let name: ObjectName
    let hashes: HashedName

    package init(_ key: ObjectKey, in bucket: BucketName) {
        self.name = ObjectName(bucket: bucket, key: key)
        self.hashes = HashedName(key, in: bucket)
    }
}
