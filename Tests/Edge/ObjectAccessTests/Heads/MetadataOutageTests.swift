import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

/// How `TTLCache` behaves while metadata is unavailable.
struct MetadataOutageTests {
    private enum Failure: Error { case silent, gone }
    private typealias Cache = TTLCache<String, Int>

    /// Fake metadata that either responds immediately or hangs until the deadline.
    private final class Metadata: Sendable {
        struct State { var value = 7; var isSilent = false; var isGone = false; var asked = 0 }
        let state = Mutex(State())
        let environment: any Environment

        init(_ environment: any Environment) { self.environment = environment }

        func answer(by deadline: Instant) async throws(Failure) -> Int? {
            let now = self.state.withLock { state in
                state.asked += 1
                return state
            }
            if now.isGone { throw .gone }
            guard now.isSilent else { return now.value }
            let loop = self.environment.loops[0]
            do { try await loop.sleep(for: deadline - loop.now) } catch {}
            throw .silent
        }
    }

    private func run(
        _ cache: Cache,
        _ work:
            @escaping @Sendable (
                _ metadata: Metadata, _ loop: any EventLoop,
                _ ask: @escaping @Sendable () async throws -> Int?
            ) async throws -> Void
    ) {
        let simulator = Simulator(seed: 1)
        let environment = simulator.makeNode("edge", host: "10.0.0.1").environment
        let loop = environment.simulatedLoops[0]
        let metadata = Metadata(environment)
        simulator.spawn("work", on: loop) {
            do {
                try await work(metadata, loop) {
                    try await cache.valueOrStale(
                        "k", in: environment, deadline: loop.now + .seconds(30),
                        isUnavailable: { $0 as? Failure == .silent }
                    ) { (deadline) async throws(Failure) -> Int? in
                        try await metadata.answer(by: deadline)
                    }
                }
            } catch { Issue.record(error) }
        }
        expectEqual(simulator.run(for: .seconds(120)).ending, .finished)
        simulator.discard()
    }

    private static func cache(lifetime: Duration) -> Cache {
        Cache(
            lifetime: lifetime, maxStaleAge: .seconds(5), maxEntries: 10, maxNegativeEntries: 0)
    }

    @Test(arguments: [Duration.zero, .seconds(1)])
    func `a stale value is served after half a second, until it is too old`(lifetime: Duration) {
        self.run(Self.cache(lifetime: lifetime)) { metadata, loop, ask in
            try await expectEqual(ask(), 7)
            let answered = loop.now
            metadata.state.withLock { $0.isSilent = true }
            var last = answered
            while loop.now - answered < .seconds(4) {
                let began = loop.now
                try await expectEqual(ask(), 7)
                #expect(loop.now - began <= MetadataOutage.timeout)
                last = loop.now
                try await loop.sleep(for: .milliseconds(100))
            }
            #expect(last - answered > .seconds(3))
            try await loop.sleep(for: .seconds(2))
            await #expect(throws: Failure.silent) { _ = try await ask() }
        }
    }

    @Test func `a hot value is refreshed in the background`() {
        self.run(Self.cache(lifetime: .seconds(1))) { metadata, loop, ask in
            _ = try await ask()
            metadata.state.withLock { $0.value = 8 }
            try await loop.sleep(for: .milliseconds(600))
            let before = try await ask()
            try await loop.sleep(for: .milliseconds(1))
            let after = try await ask()
            expectEqual([before, after], [7, 8])
        }
    }

    @Test func `without a stale value a request waits until its deadline`() {
        self.run(Self.cache(lifetime: .seconds(1))) { metadata, loop, ask in
            metadata.state.withLock { $0.isSilent = true }
            let began = loop.now
            await #expect(throws: Failure.silent) { _ = try await ask() }
            expectEqual(loop.now - began, .seconds(30))
        }
    }

    @Test func `a request goes on waiting if the stale value expires meanwhile`() {
        self.run(Self.cache(lifetime: .seconds(1))) { metadata, loop, ask in
            _ = try await ask()
            try await loop.sleep(for: .milliseconds(4_800))
            metadata.state.withLock { $0.isSilent = true }
            async let late = ask()
            try await loop.sleep(for: .milliseconds(100))
            metadata.state.withLock { $0 = Metadata.State(value: 8) }
            let value = try await late
            expectEqual(value, 8)
        }
    }

    @Test func `other errors don't fall back on a stale value`() {
        self.run(Self.cache(lifetime: .zero)) { metadata, _, ask in
            let first = try await ask()
            expectEqual(first, 7)
            metadata.state.withLock { $0.isGone = true }
            await #expect(throws: Failure.gone) { _ = try await ask() }
        }
    }

    @Test func `a cache with a zero lifetime loads every time`() {
        self.run(Self.cache(lifetime: .zero)) { metadata, _, ask in
            let first = try await ask()
            metadata.state.withLock { $0.value = 8 }
            let second = try await ask()
            expectEqual([first, second], [7, 8])
            expectEqual(metadata.state.withLock(\.asked), 2)
        }
    }
}
