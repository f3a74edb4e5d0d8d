import Catalog
import DriveAccess
import Formats
import IORuntime
import Primitives
import TestSupport
import Testing

@Suite struct StemCachesTests {
    @Test func `a tenant never gets the cache of another, and only a few are kept`() throws {
        let (caches, drive) = (StemCaches(), try #require(BucketName("team")))
        /// Indexes a word, and returns whether the user had a cache before.
        func index(as name: String) -> Bool {
            let owner = StemCaches.Owner(tenant: .user(name), drive: drive, scope: nil)
            return caches.withCache(of: owner) { (cache: inout StemCache) -> Bool in
                let isUsed = cache.sizeBytes > 0
                _ = Words.terms(in: Array("walrus".utf8), using: &cache)
                return isUsed
            }
        }
        expectEqual(["ada", "ben", "ada"].map(index), [false, false, true])
        for number in 1..<StemCaches.maxCount { expectTrue(!index(as: "user\(number)")) }
        expectEqual(["ada", "ben"].map(index), [true, false])
    }
}
