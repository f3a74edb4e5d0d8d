import Catalog
import Formats
import IORuntime
import Primitives
import Synchronization

/// The `StemCache`s of those who have had texts indexed most recently.
///
/// A known word is indexed faster, and an upload's sender can measure that. With one cache for all,
/// they could test whether another user's text had a word. So a cache has one `Owner`, and holds
/// only words that they have sent, or that are in their own drive.
package final class StemCaches: Sendable {
    /// Who has a text indexed, in which drive, and with a credential of which scope.
    @Memberwise package struct Owner: Sendable, Equatable {
        package let tenant: Tenant
        package let drive: BucketName
        package let scope: AccessScope?
    }

    /// With `StemCache.maxBytes`, that is 8 MiB.
    package static let maxCount = 32

    /// The least recently used comes first.
    private let caches = Mutex<[(owner: Owner, cache: StemCache)]>([])

    package init() {}

    /// Lends an owner's cache to `body`. Meanwhile, another thread would get an empty one.
    package func withCache<Value>(of owner: Owner, _ body: (inout StemCache) -> Value) -> Value {
        var cache = self.caches.withLock { caches -> StemCache in
            guard let index = Self.index(of: owner, in: caches) else { return StemCache() }
            return caches.remove(at: index).cache
        }
        let value = body(&cache)
        self.caches.withLock { caches in
            if let index = Self.index(of: owner, in: caches) {
                let other = caches.remove(at: index).cache
                if other.sizeBytes > cache.sizeBytes { cache = other }
            }
            if caches.count == Self.maxCount { caches.removeFirst() }
            caches.append((owner, cache))
        }
        return value
    }

    /// Goes by indices, since a closure over the elements would retain and release each cache.
    private static func index(of owner: Owner, in caches: [(owner: Owner, cache: StemCache)])
        -> Int?
    {
        caches.indices.last { caches[$0].owner == owner }
    }
}
