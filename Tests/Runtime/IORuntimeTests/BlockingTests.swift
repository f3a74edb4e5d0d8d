import Foundation
import IORuntime
import Primitives
import Synchronization
import TestSupport
import Testing

@Suite(.short) struct BlockingTests {
    @Test(arguments: BlockingLane.allCases)
    func `blocking work returns its value to the caller's own loop`(
        lane: BlockingLane
    ) async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            for number in 0..<100 {
                let square = await environment.blocking(lane) { number * number }
                #expect(square == number * number)
                loop.preconditionIsolated()
            }
        }
    }

    @Test(arguments: BlockingLane.allCases)
    func `two jobs of one lane can run concurrently`(
        lane: BlockingLane
    ) async throws {
        try await withEnvironment { environment in
            let first = Rendezvous()
            let second = Rendezvous()
            async let one = environment.blocking(lane) {
                first.open()
                return second.wait()
            }
            async let two = environment.blocking(lane) {
                second.open()
                return first.wait()
            }
            let both = await (one, two)
            #expect(both.0 && both.1)
        }
    }

    @Test func `started work delivers its result while the loop is blocked`() async throws {
        try await withEnvironment { environment in
            let (delivered, result) = (Rendezvous(), Shared(0))
            environment.startBlocking(.chunkDisk(0), orOn: environment.loops[0]) {
                7
            } then: { value in
                result.change { $0 = value }
                delivered.open()
            }
            #expect(delivered.wait() && result.value == 7)
        }
    }

    @Test func `lanes do not wait for each other`() async throws {
        try await withEnvironment { environment in
            let gate = Rendezvous()
            async let held = withTaskGroup(of: Bool.self) { group in
                for _ in 0..<64 { group.addTask { await environment.blocking(.disk, gate.wait) } }
                return await group.reduce(true) { $0 && $1 }
            }
            #expect(await environment.blocking(.log) { true })
            gate.open()
            let allEnded = await held
            #expect(allEnded)
        }
    }

    @Test func `jobs of a lane start in submission order`() async throws {
        try await withEnvironment { environment in
            // All but one of the lane's threads are blocked, so the remaining one runs jobs in
            // queue order.
            let gates = (0..<3).map { _ in Rendezvous() }
            let started = (0..<3).map { _ in Rendezvous() }
            let order = Shared<[Int]>([])
            await withTaskGroup(of: Void.self) { group in
                for number in 0..<3 {
                    group.addTask {
                        _ = await environment.blocking(.disk) {
                            started[number].open()
                            return gates[number].wait()
                        }
                    }
                }
                for each in started { _ = await environment.blocking(.compute, each.wait) }
                await withTaskGroup(of: Void.self) { pieces in
                    for number in 0..<200 {
                        pieces.addTask {
                            await environment.blocking(.disk) {
                                order.change { $0.append(number) }
                            }
                        }
                    }
                }
                for gate in gates { gate.open() }
            }
            #expect(order.value == Array(0..<200))
        }
    }

    @Test func `a tenant computes while another's jobs occupy the lane`() async throws {
        try await withEnvironment { environment in
            let gate = Rendezvous()
            await withTaskGroup(of: Void.self) { group in
                for name in Array(repeating: "greedy", count: 8) + ["victim"] {
                    group.addTask {
                        let isOpen = await TenantContext(.user(name)).run {
                            await environment.blocking(.compute) {
                                if name == "victim" { gate.open() }
                                return gate.wait()
                            }
                        }
                        #expect(isOpen)
                    }
                }
            }
        }
    }

    @Test func `a tenant computes on as many threads as there are loops`() async throws {
        try await withEnvironment(loopCount: 8) { environment in
            let (gate, arrivals) = (Rendezvous(), Shared(0))
            await withTaskGroup(of: Void.self) { group in
                for _ in 0..<8 {
                    group.addTask {
                        let isOpen = await TenantContext(.user("ada")).run {
                            await environment.blocking(.compute) {
                                arrivals.change { $0 += 1 }
                                if arrivals.value == 8 { gate.open() }
                                return gate.wait()
                            }
                        }
                        #expect(isOpen)
                    }
                }
            }
        }
    }

    /// A latch that one pool thread waits on and another opens.
    private final class Rendezvous: Sendable {
        private let isOpen = Atomic(false)
        func open() { self.isOpen.store(true, ordering: .releasing) }
        /// Waits for at least 30 seconds. Returns false on timeout.
        @Sendable func wait() -> Bool {
            for _ in 0..<600_000 {
                if self.isOpen.load(ordering: .acquiring) { return true }
                // Spinning would take a core from the awaited thread, and a pool thread has no
                // event loop to sleep on.
                usleep(50)
            }
            return false
        }
    }
}
