import Catalog
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

struct RowCacheTests {
    private static let family = CatalogFamilies.rows

    /// A store in memory that counts its lookups, and whose calls can be disturbed.
    private final class DisturbedStore: OrderedStore {
        struct State {
            var lookups = 0
            /// Runs once, when the next lookup has read its value.
            var afterLookup: (@Sendable () -> Void)?
            /// Runs when a write has taken effect, but before it returns.
            var duringWrite: (@Sendable () -> Void)?
            /// Whether writes fail although they take effect.
            var failsWrites = false
        }

        let base = MemoryStore(families: CatalogFamilies.all)
        let state = Mutex(State())

        func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
            let value = try self.base.get(family, key)
            let before: State = self.state.withLock { state in
                defer { (state.lookups, state.afterLookup) = (state.lookups + 1, nil) }
                return state
            }
            before.afterLookup?()
            return value
        }

        func write(_ batch: WriteBatch, _ durability: WriteDurability) throws(StoreError) {
            try self.base.write(batch, durability)
            self.state.withLock { $0.duringWrite }?()
            if self.state.withLock({ $0.failsWrites }) { throw .device("the write failed") }
        }

        func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
            self.base.scan(family, range)
        }

        func getIfCached(_ family: Family, _ key: [UInt8]) -> CachedLookup {
            do { return try self.get(family, key).map { .found($0) } ?? .absent } catch {
                return .unknown
            }
        }

        func getDurable(_ family: Family, _ key: [UInt8]) -> [UInt8]? { nil }
        func snapshot() -> any OrderedSnapshot { self.base.snapshot() }
        func flush() {}
        func reclaim() {}
        func checkpoint(into directory: String) {}
        func close() {}
        func closeIfUnused() -> Bool { true }
    }

    private static func put(_ key: UInt8, _ value: [UInt8]) -> WriteBatch {
        var batch = WriteBatch()
        batch.put(Self.family, [key], value)
        return batch
    }

    @Test func `the cache shows what the store has after any write, even a failed one`() throws {
        var random = SeededGenerator(seed: 1)
        let store = DisturbedStore()
        let cache = RowCache(over: store)
        for _ in 0..<400 {
            var batch = WriteBatch()
            for _ in 0..<3 {
                let family = random.chance(0.8) ? Self.family : CatalogFamilies.heads
                let key = UInt8.random(in: 0..<8, using: &random)
                if random.chance(0.7) {
                    batch.put(family, [key], random.bytes(random.chance(0.05) ? 20_000 : 4))
                } else if random.chance(0.8) {
                    batch.delete(family, [key])
                } else {
                    batch.delete(family, in: KeyRange(start: [key], end: [key + 3]))
                }
            }
            let fails = random.chance(0.05)
            store.state.withLock { $0.failsWrites = fails }
            expectEqual((try? cache.write(batch, .unlogged)) == nil, fails)
            for family in [Self.family, CatalogFamilies.heads] {
                for key in 0..<8 as Range<UInt8> where random.chance(0.5) {
                    expectEqual(try cache.get(family, [key]), try store.base.get(family, [key]))
                }
            }
        }
    }

    @Test func `a row is looked up once, whether it exists or not and however often it changes`()
        throws
    {
        let store = DisturbedStore()
        let cache = RowCache(over: store)
        for _ in 0..<2 { expectEqual(try cache.get(Self.family, [1]), nil) }
        for value in 0..<3 as Range<UInt8> {
            try cache.write(Self.put(1, [value]), .unlogged)
            expectEqual(try cache.get(Self.family, [1]), [value])
        }
        expectEqual(store.state.withLock { $0.lookups }, 1)
    }

    @Test func `a value that a write replaces during its lookup isn't kept`() throws {
        let store = DisturbedStore()
        let cache = RowCache(over: store)
        try cache.write(Self.put(1, [1]), .unlogged)
        store.state.withLock {
            $0.afterLookup = { try? cache.write(Self.put(1, [2]), .unlogged) }
        }
        expectEqual(try cache.get(Self.family, [1]), [1])
        expectEqual(try cache.get(Self.family, [1]), [2])
    }

    @Test func `a query that has seen one row of a write sees its others too`() throws {
        let store = DisturbedStore()
        let cache = RowCache(over: store)
        try cache.write(Self.put(1, [1]), .unlogged)
        for _ in 0..<2 { expectEqual(cache.getIfCached(Self.family, [1]), .found([1])) }
        expectEqual(store.state.withLock { $0.lookups }, 1)
        store.state.withLock {
            $0.duringWrite = {
                let rows = [2, 1].map { cache.getIfCached(Self.family, [$0]) }
                expectEqual(rows, [.found([2]), .found([2])])
            }
        }
        var batch = Self.put(1, [2])
        batch.append(Self.put(2, [2]))
        try cache.write(batch, .unlogged)
        expectEqual(store.state.withLock { $0.lookups }, 3)
    }

    @Test(arguments: [100_000, Int.max])
    func `the cache stays within its share although its rows grow`(share: Int) throws {
        let cache = RowCache(over: MemoryStore(families: CatalogFamilies.all))
        cache.limit(toBytes: share)
        let value = [UInt8](repeating: 0, count: 10_000)
        var largest = 0
        for key in 0..<200 as Range<UInt8> {
            _ = try cache.get(Self.family, [key])
            try cache.write(Self.put(key, value), .unlogged)
            largest = max(largest, cache.sizeBytes)
        }
        let limit = min(share, RowCache.maxBytes)
        expectTrue((limit / 2...limit).contains(largest), "\(largest)")
    }
}
