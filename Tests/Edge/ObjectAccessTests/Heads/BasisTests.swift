import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// What a task's `Basis` records, from its own lookups and through a `TTLCache`.
@Suite struct BasisTests {
    private static func time(_ nanoseconds: UInt64) -> Instant { Instant(nanoseconds: nanoseconds) }

    @Test func `a repeated read counts once for each slot, with its earliest time`() {
        let (basis, earlier) = (Basis(at: Self.time(9)), Basis(at: Self.time(5)))
        earlier.note([.urlKeys], from: nil)
        basis.note([.urlKeys], from: nil)
        basis.note(earlier.reads)
        basis.note([.urlKeys], from: nil)
        basis.note([.urlKeys], from: Slot(rawValue: 1))
        expectEqual(basis.reads?.map(\.asOf), [Self.time(5), Self.time(9)])
    }

    @Test func `an untracked read, or one too many, permanently spoils a basis`() {
        let (basis, large) = (Basis(at: Self.time(0)), Basis(at: Self.time(0)))
        basis.noteUntracked()
        basis.note([.urlKeys], from: nil)
        expectTrue(basis.reads == nil)
        for slot in 1...33 as ClosedRange<UInt16> {
            expectEqual(large.reads?.count, Int(slot) - 1)
            large.note([.urlKeys], from: Slot(rawValue: slot))
        }
        expectTrue(large.reads == nil)
    }

    @Test func `a lookup of which a part is used records only that part`() async {
        let basis = Basis(at: Self.time(0))
        await basis.record {
            await Basis.using(only: [.linkRules], from: nil) { Basis.current?.noteUntracked() }
        }
        expectEqual(basis.reads?.map(\.hash), [NameHash(.linkRules)])
    }

    // MARK: Caches

    private struct World: Sendable {
        let environment: any Environment
        let inner = TTLCache<Int, Int>(lifetime: .seconds(1), maxEntries: 10)
        let outer = TTLCache<Int, Int>(lifetime: .seconds(1), maxEntries: 10)

        func pause() async throws {
            try await self.environment.loops[0].sleep(for: .milliseconds(100))
        }

        /// Looks up a value whose load takes a while, and reads something with these invalidations.
        func load(_ invalidations: [Invalidation]? = [.urlKeys]) async throws -> Int? {
            let deadline = self.environment.now + .seconds(1)
            return try await self.inner.value(1, in: self.environment, deadline: deadline) {
                try await self.pause()
                Basis.current?.note(invalidations, from: nil)
                return 1
            }
        }

        /// Returns what a request records that begins now.
        func reads(
            history: Basis.History? = nil, _ work: () async throws -> Int?
        ) async throws -> [Basis.Read]? {
            let basis = Basis(at: self.environment.now, history: history)
            _ = try await basis.record(work)
            return basis.reads
        }
    }

    private func run(_ work: @escaping @Sendable (World, _ start: Instant) async throws -> Void) {
        let simulator = Simulator(seed: 1)
        let environment = simulator.makeNode("edge", host: "10.0.0.1").environment
        simulator.spawn("work", on: environment.simulatedLoops[0]) {
            do { try await work(World(environment: environment), environment.now) } catch {
                Issue.record(error)
            }
        }
        expectEqual(simulator.run(for: .seconds(60)).ending, .finished)
        simulator.discard()
    }

    @Test func `a hit has the reads and the time of its load, even if that had no basis`() {
        self.run { world, start in
            _ = try await world.load()
            let reads = try await world.reads { try await world.load([.linkRules]) }
            expectEqual(reads?.map(\.hash), [NameHash(.urlKeys)])
            expectEqual(reads?.map(\.asOf), [start])
        }
    }

    @Test func `a task that joins a load has that load's reads and time`() {
        self.run { world, start in
            let loop = world.environment.loops[0]
            loop.spawn { _ = try? await world.load() }
            try await loop.sleep(for: .milliseconds(50))
            let reads = try await world.reads { try await world.load([.linkRules]) }
            expectEqual(reads?.map(\.hash), [NameHash(.urlKeys)])
            expectTrue(reads?.allSatisfy { $0.asOf < start + .milliseconds(10) } == true)
        }
    }

    @Test func `a value that was made from another cache's hit is as old as that`() {
        self.run { world, start in
            _ = try await world.load()
            for _ in 0..<2 {
                let reads = try await world.reads {
                    try await world.outer.value(
                        1, in: world.environment, deadline: start + .seconds(1)
                    ) { try await world.load() }
                }
                expectEqual(reads?.map(\.asOf), [start])
            }
        }
    }

    @Test func `an untracked read spoils the basis of every task that uses its value`() {
        self.run { world, _ in
            expectTrue(try await world.reads { try await world.load(nil) } == nil)
            expectTrue(try await world.reads { try await world.load() } == nil)
        }
    }

    @Test func `a value that has been invalidated is loaded again`() {
        self.run { world, _ in
            _ = try await world.load()
            let reads = try await world.reads(history: { _, _ in true }) {
                try await world.load([.linkRules])
            }
            expectEqual(reads?.map(\.hash), [NameHash(.linkRules)])
        }
    }
}
