import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Testing

/// Support for garbage collection tests, with grace periods of seconds instead of hours.
extension Testbed {
    static func withShortGracePeriods(seed: UInt64, orphanGrace: Duration = .seconds(8)) throws
        -> Testbed
    {
        var settings = SimulatedClusterSettings()
        settings.sweep.grace = .seconds(4)
        settings.sweep.period = .milliseconds(500)
        settings.sweep.recountPeriod = .seconds(3)
        settings.sweep.uploadTimeout = .seconds(20)
        settings.maintenance.pullPeriod = .milliseconds(500)
        settings.maintenance.orphanGrace = orphanGrace
        settings.maintenance.scanPeriod = .seconds(2)
        settings.maintenance.stepPause = .milliseconds(50)
        settings.maintenance.chunksPerStep = 7
        settings.access.uploadLifetime = .seconds(30)
        return try Testbed(seed: seed, settings)
    }

    /// Returns the chunks that the objects currently reference.
    func liveChunks(of keys: [ObjectKey]) async throws -> Set<ChunkName> {
        var names: Set<ChunkName> = []
        for key in keys {
            for chunk in try await self.manifest(of: key) { names.insert(chunk.name) }
        }
        return names
    }

    private func manifest(of key: ObjectKey) async throws -> [ChunkReference] {
        let machine = try #require(self.cluster.running.first)
        let node = try #require(self.cluster.node(on: machine))
        let bucket = self.client.bucket
        let answer = await self.cluster.run(on: machine) { () -> CatalogAnswer? in
            do throws(ClusterError) {
                return try await node.cluster.query(
                    AnyQuery(ObjectQuery(key, in: bucket, withManifest: true)),
                    deadline: machine.environment.now + .seconds(10))
            } catch { return nil }
        }
        switch (answer ?? nil)?.result(of: ObjectQuery.self) {
        case .found(let object):
            if case .chunks(let chunks) = object.manifest { return chunks }
            return []
        case .absent: return []
        case .noSuchBucket, nil: throw Timeout(reason: "no manifest of \(key)")
        }
    }

    /// Returns each store's chunks, in the order of the machines.
    func inventories() async throws -> [Set<ChunkName>] {
        var all: [Set<ChunkName>] = []
        for machine in self.cluster.machines {
            let store = try #require(self.cluster.node(on: machine)?.store)
            let rows = await self.cluster.run(on: machine) { () -> [InventoryRow] in
                do throws(ChunkStoreError) {
                    return try await store.inventory(after: nil, limit: 100_000)
                } catch { return [] }
            }
            all.append(Set(try #require(rows).map(\.name)))
        }
        return all
    }

    /// Waits until the stores hold at least three copies of these objects' chunks, and nothing
    /// else.
    func expectOnlyLiveChunks(of keys: [ObjectKey]) async throws {
        let end = self.simulator.now + .seconds(120)
        while true {
            let live = try await self.liveChunks(of: keys)
            let held = try await self.inventories()
            let surplus = held.reduce(into: Set()) { $0.formUnion($1) }.subtracting(live)
            let scarce = live.filter { name in held.count { $0.contains(name) } < 3 }
            if surplus.isEmpty, scarce.isEmpty { return }
            guard scarce.isEmpty else { throw Timeout(reason: "lost copies of \(scarce)") }
            guard self.simulator.now < end else {
                throw Timeout(
                    reason: "still there: \(surplus.sorted().prefix(5)) of \(surplus.count)")
            }
            try await self.simulator.loop.sleep(for: .milliseconds(500))
        }
    }

    /// Returns the sum of a counter over the running nodes.
    func total(_ counter: (Node) -> UInt64) -> UInt64 {
        self.cluster.running.reduce(0) { sum, machine in
            sum + (self.cluster.node(on: machine).map(counter) ?? 0)
        }
    }
}

/// A body that stalls for a while after its first part.
final class StallingSource: BodySource {
    private let first: [UInt8]
    private let rest: [UInt8]
    private let pause: Duration
    private let loop: any EventLoop
    private var given = 0

    init(_ first: [UInt8], pause: Duration, then rest: [UInt8], on loop: any EventLoop) {
        self.first = first
        self.rest = rest
        self.pause = pause
        self.loop = loop
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        if self.given == self.first.count {
            do { try await self.loop.sleep(for: self.pause) } catch { return [] }
        }
        let all = self.first + self.rest
        let end = self.given < self.first.count ? self.first.count : all.count
        let part = all[self.given..<min(end, self.given + limit)]
        self.given += part.count
        return Array(part)
    }
}
