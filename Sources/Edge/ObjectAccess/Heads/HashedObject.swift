import CachePolicy
import Catalog
import ClusterClient

/// An object name with its precomputed invalidation hashes. Callers that look up the same object
/// repeatedly keep this value to avoid rehashing the name.
package struct HashedObject: Sendable {
    package let name: ObjectName
    let hashes: HashedName

    package init(_ key: ObjectKey, in bucket: BucketName) {
        self.name = ObjectName(bucket: bucket, key: key)
        self.hashes = HashedName(key, in: bucket)
    }
}
