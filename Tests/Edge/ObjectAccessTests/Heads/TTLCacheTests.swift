import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

struct TTLCacheTests {
    private enum Failure: Error, Equatable { case down }

    /// Fake metadata that responds after a delay and counts its queries.
    private final class Oracle: Sendable {
        struct State { var value: Int?; var isDown = false; var asked = 0 }
        let state: Mutex<State>
        let loop: any EventLoop
        init(_ value: Int?, _ loop: any EventLoop) {
            self.state = Mutex(State(value: value))
            self.loop = loop
        }

        var asked: Int { self.state.withLock(\.asked) }

        func answer() async throws(Failure) -> Int? {
            let now = self.state.withLock { state in
                state.asked += 1
                return state
            }
            do { try await self.loop.sleep(for: .milliseconds(10)) } catch { throw .down }
            if now.isDown { throw .down }
            return now.value
        }
    }

    private func run(
        value: Int?, maxEntries: Int = 10, maxNegativeEntries: Int,
        _ work:
            @escaping @Sendable (
                _ oracle: Oracle, _ ask: @escaping @Sendable (String) async throws -> Int?
            ) async throws -> Void
    ) {
        let simulator = Simulator(seed: 1)
        let node = simulator.makeNode("edge", host: "10.0.0.1")
        let environment = node.environment
        let oracle = Oracle(value, environment.loops[0])
        let cache = TTLCache<String, Int>(
            lifetime: .seconds(1), maxEntries: maxEntries, maxNegativeEntries: maxNegativeEntries)
        simulator.spawn("work", on: environment.simulatedLoops[0]) {
            do {
                try await work(oracle) { key in
                    try await cache.value(
                        key, in: environment, deadline: environment.now + .seconds(30)
                    ) { () async throws(Failure) -> Int? in try await oracle.answer() }
                }
            } catch { Issue.record(error) }
        }
        expectEqual(simulator.run(for: .seconds(60)).ending, .finished)
        simulator.discard()
    }

    @Test func `concurrent misses share one load`() {
        self.run(value: 7, maxNegativeEntries: 0) { oracle, ask in
            try await withThrowingTaskGroup(of: Int?.self) { group in
                for _ in 0..<64 { group.addTask { try await ask("k") } }
                for try await value in group { expectEqual(value, 7) }
            }
            expectEqual(oracle.asked, 1)
        }
    }

    @Test func `one caller refreshes a hot key while the others use the cache`() {
        self.run(value: 7, maxNegativeEntries: 0) { oracle, ask in
            _ = try await ask("k")
            for _ in 0..<30 {
                try await oracle.loop.sleep(for: .milliseconds(100))
                let began = oracle.loop.now
                async let first = ask("k")
                async let second = ask("k")
                _ = try await (first, second)
                #expect(oracle.loop.now - began <= .milliseconds(10))
            }
            #expect(oracle.asked > 4 && oracle.asked <= 8)
        }
    }

    @Test func `a value is served for its lifetime and no longer`() {
        self.run(value: 7, maxNegativeEntries: 0) { oracle, ask in
            _ = try await ask("k")
            oracle.state.withLock { $0.value = 8 }
            try await oracle.loop.sleep(for: .milliseconds(400))
            try await expectEqual(ask("k"), 7)
            try await oracle.loop.sleep(for: .milliseconds(700))
            try await expectEqual(ask("k"), 8)
        }
    }

    @Test func `a value outlasts a failed refresh until its lifetime ends`() {
        self.run(value: 7, maxNegativeEntries: 0) { oracle, ask in
            _ = try await ask("k")
            oracle.state.withLock { $0.isDown = true }
            try await oracle.loop.sleep(for: .milliseconds(700))
            try await expectEqual(ask("k"), 7)
            try await oracle.loop.sleep(for: .milliseconds(400))
            await #expect(throws: Failure.down) { _ = try await ask("k") }
        }
    }

    @Test func `a new value is visible to lookups that start after its creation`() {
        self.run(value: nil, maxNegativeEntries: 0) { oracle, ask in
            async let early = ask("k")
            try await oracle.loop.sleep(for: .milliseconds(5))
            // The load in flight will return the old result, which later callers must not use.
            oracle.state.withLock { $0.value = 7 }
            async let late = withThrowingTaskGroup(of: Int?.self, returning: [Int?].self) { group in
                for _ in 0..<5 { group.addTask { try await ask("k") } }
                var all: [Int?] = []
                for try await value in group { all.append(value) }
                return all
            }
            let (before, behind) = try await (early, late)
            expectNil(before)
            expectEqual(behind, [7, 7, 7, 7, 7])
            expectEqual(oracle.asked, 2)
        }
    }

    @Test func `with negative caching, a missing key costs one load per second`() {
        self.run(value: nil, maxNegativeEntries: 3) { oracle, ask in
            for _ in 0..<50 { try await expectNil(ask("nobody")) }
            expectEqual(oracle.asked, 1)
            try await oracle.loop.sleep(for: .seconds(1))
            _ = try await ask("nobody")
            expectEqual(oracle.asked, 2)
            for number in 0..<20 { _ = try await ask("other \(number)") }
            expectEqual(oracle.asked, 22)
        }
    }
}
