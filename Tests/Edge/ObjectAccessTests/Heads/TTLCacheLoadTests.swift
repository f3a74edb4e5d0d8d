import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// Concurrent loads of one key, with different deadlines or across an invalidation.
struct TTLCacheLoadTests {
    private enum Failure: Error, Equatable { case silent }
    private typealias Cache = TTLCache<String, Int>

    private struct World: Sendable {
        let cache: Cache
        let environment: any Environment
        var loop: any EventLoop { self.environment.loops[0] }

        /// Looks up the key. The load takes `delay`, and fails if that exceeds `timeout`.
        func ask(
            for timeout: Duration, _ value: Int = 7, after delay: Duration, bypass: Bool = false
        ) async throws -> Int? {
            let deadline = self.loop.now + timeout
            return try await self.cache.value(
                "k", in: self.environment, deadline: deadline, bypassCache: bypass
            ) { () async throws(Failure) -> Int? in
                let end = min(self.loop.now + delay, deadline)
                do { try await self.loop.sleep(for: end - self.loop.now) } catch { throw .silent }
                if end == deadline { throw .silent }
                return value
            }
        }
    }

    private func run(_ work: @escaping @Sendable (World) async throws -> Void) {
        let simulator = Simulator(seed: 1)
        let environment = simulator.makeNode("edge", host: "10.0.0.1").environment
        let cache = Cache(lifetime: .seconds(1), maxEntries: 10, maxNegativeEntries: 0)
        simulator.spawn("work", on: environment.simulatedLoops[0]) {
            do { try await work(World(cache: cache, environment: environment)) } catch {
                Issue.record(error)
            }
        }
        expectEqual(simulator.run(for: .seconds(60)).ending, .finished)
        simulator.discard()
    }

    @Test func `large values are evicted long before the cache has too many`() {
        self.run { world in
            let cache = Cache(
                lifetime: .seconds(1), maxEntries: 100, maxBytes: 17 << 20, sizeBytes: { $0 << 20 })
            func load(_ key: String, mebibytes: Int) async throws {
                _ = try await cache.value(
                    key, in: world.environment, deadline: world.loop.now, bypassCache: true
                ) { mebibytes }
            }
            try await load("small", mebibytes: 0)
            for key in ["a", "b", "b", "b"] { try await load(key, mebibytes: 8) }
            cache.forget("b")
            try await load("c", mebibytes: 8)
            expectEqual(cache.lastValue("a"), 8)
            try await load("c", mebibytes: 9)
            #expect(cache.lastValue("a") == nil && cache.lastValue("c") == 9)
            expectEqual(cache.lastValue("small"), 0)
        }
    }

    @Test func `a tenant doesn't wait for the load of another`() {
        self.run { world in
            async let greedy = TenantContext(.user("greedy")).run {
                try await world.ask(for: .seconds(30), after: .seconds(20))
            }
            try await world.loop.sleep(for: .milliseconds(1))
            let victim = try await TenantContext(.user("victim")).run {
                try await world.ask(for: .seconds(30), 8, after: .milliseconds(10))
            }
            expectEqual(victim, 8)
            _ = try await greedy
        }
    }

    @Test func `a caller whose access ends doesn't fail those who share its load`() {
        self.run { world in
            // Hashing an upload may outlast the deadlines of both.
            let deadline = world.loop.now + .milliseconds(500)
            async let revoked: Int? = try? world.cache.value(
                "k", in: world.environment, deadline: deadline
            ) {
                try await world.loop.sleep(for: .seconds(1))
                throw Denial.revoked(.role)
            }
            try await world.loop.sleep(for: .milliseconds(1))
            let value = try await world.cache.value("k", in: world.environment, deadline: deadline)
            {
                try await world.loop.sleep(for: .milliseconds(1))
                return 7
            }
            expectEqual(value, 7)
            await expectEqual(revoked, nil)
        }
    }

    @Test func `the recheck of a running request doesn't queue as its tenant`() {
        self.run { world in
            let authorization = Authorization(on: world.loop)
            authorization.setCredential { _ in #expect(TenantContext.current.tenant == .system) }
            try await TenantContext(.user("greedy")).run {
                try await authorization.recheck(by: world.loop.now + .seconds(1))
            }
        }
    }

    @Test func `a caller with a later deadline retries after a shared load times out`() {
        self.run { world in
            async let hasty = world.ask(for: .milliseconds(500), after: .seconds(2))
            try await world.loop.sleep(for: .milliseconds(1))
            async let patient = world.ask(for: .seconds(30), 8, after: .milliseconds(10))
            try await expectEqual(patient, 8)
            do {
                _ = try await hasty
                Issue.record("the question was answered after its deadline")
            } catch {
                expectEqual(error as? Failure, .silent)
            }
        }
    }

    @Test(arguments: [Duration.zero, .milliseconds(40)])
    func `a patient caller outlasts a series of hasty loads`(givingUpEarly: Duration) {
        self.run { world in
            @Sendable func hurry() async {
                for _ in 0..<5 {
                    let deadline = world.loop.now + .milliseconds(500)
                    _ = try? await world.cache.value("k", in: world.environment, deadline: deadline)
                    {
                        try await world.loop.sleep(for: .milliseconds(500) - givingUpEarly)
                        throw Failure.silent
                    }
                }
            }
            async let hasty: Void = hurry()
            try await world.loop.sleep(for: .milliseconds(1))
            let patient = try await world.ask(for: .seconds(30), 8, after: .seconds(1))
            expectEqual(patient, 8)
            await hasty
        }
    }

    @Test func `a caller never waits past its own deadline for another's load`() {
        self.run { world in
            async let patient = world.ask(for: .seconds(30), after: .seconds(20))
            try await world.loop.sleep(for: .milliseconds(1))
            let began = world.loop.now
            await #expect(throws: Failure.silent) {
                _ = try await world.ask(for: .milliseconds(500), after: .seconds(20))
            }
            expectEqual(world.loop.now - began, .milliseconds(500))
            try await expectEqual(patient, 7)
        }
    }

    @Test func `a load that began before an invalidation is not cached`() {
        self.run { world in
            async let before = world.ask(for: .seconds(30), 1, after: .milliseconds(100))
            try await world.loop.sleep(for: .milliseconds(10))
            world.cache.forget("k")
            let after = try await world.ask(for: .seconds(30), 2, after: .milliseconds(10))
            expectEqual(after, 2)
            try await expectEqual(before, 1)
            try await expectEqual(world.ask(for: .seconds(30), 3, after: .milliseconds(10)), 2)
        }
    }

    @Test func `callers that bypass the cache share a load that begins after them`() {
        self.run { world in
            async let before = world.ask(for: .seconds(10), 1, after: .milliseconds(100))
            try await world.loop.sleep(for: .milliseconds(10))
            async let first = world.ask(for: .seconds(20), 2, after: .seconds(1), bypass: true)
            async let second = world.ask(for: .seconds(20), 3, after: .seconds(1), bypass: true)
            let values = try await [before, first, second]
            #expect(values == [1, 2, 2] || values == [1, 3, 3])
        }
    }

    @Test func `a refresh that fails late does not return an expired value`() {
        self.run { world in
            _ = try await world.ask(for: .seconds(30), after: .milliseconds(10))
            try await world.loop.sleep(for: .milliseconds(700))
            await #expect(throws: Failure.silent) {
                _ = try await world.ask(for: .seconds(5), after: .seconds(20))
            }
        }
    }

    @Test(arguments: [0, 50_000])
    func `a tenant who fills the cache evicts only their own values`(sizeBytes: Int) {
        self.run { world in
            let cache = Cache(
                lifetime: .seconds(1), maxEntries: 100, maxBytes: 1 << 20, sizeBytes: { $0 })
            for (name, count) in [("victim", 5), ("greedy", 500)] {
                for number in 0..<count {
                    _ = try await TenantContext(.user(name)).run {
                        try await cache.value(
                            "\(name)\(number)", in: world.environment, deadline: world.loop.now
                        ) { sizeBytes }
                    }
                }
            }
            expectEqual((0..<5).count { cache.lastValue("victim\($0)") != nil }, 5)
            expectEqual(cache.lastValue("greedy400"), nil)
            expectEqual(cache.lastValue("greedy499"), sizeBytes)
        }
    }
}
