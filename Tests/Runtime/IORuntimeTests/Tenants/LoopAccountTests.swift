import CLinux
import Glibc
import IORuntime
import Primitives
import TestSupport
import Testing

/// Uses the thread's processor for a while.
private func spin(milliseconds: UInt64) {
    let clock = holdfast_thread_clock()
    let end = holdfast_processor_time(clock) + milliseconds * 1_000_000
    while holdfast_processor_time(clock) < end {}
}

@Suite(.short) struct LoopAccountTests {
    private let order = Shared<[String]>([])

    private func note(_ name: String) { self.order.change { $0.append(name) } }

    /// Starts three long steps of the user eve.
    private func flood(_ loop: any EventLoop) -> [SpawnedTask] {
        (0..<3).map { _ in
            loop.spawn(for: TenantContext(.user("eve"))) {
                self.note("eve")
                spin(milliseconds: 30)
            }
        }
    }

    @Test func `other tenants overtake long steps, and system and shared work doesn't wait`()
        async throws
    {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            let tasks =
                self.flood(loop) + [
                    loop.spawn(for: TenantContext(.user("ada"))) { self.note("ada") },
                    loop.spawn(for: TenantContext(.user("ben")), isShared: true) {
                        self.note("shared")
                    },
                    loop.spawn { self.note("system") },
                ]
            for task in tasks { await task.finished() }
        }
        #expect(self.order.value == ["shared", "system", "eve", "ada", "eve", "eve"])
    }

    @Test func `a tenant's own backlog doesn't delay a revocation check`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            await loop.spawn(for: TenantContext(.user("eve"))) {
                let tasks = self.flood(loop)
                await TenantContext.system.run {
                    await tasks[0].finished()
                    self.note("check")
                }
                await tasks[2].finished()
            }.finished()
        }
        #expect(self.order.value == ["eve", "check", "eve", "eve"])
    }

    @Test func `a new connection waits behind its user's other steps`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            _ = self.flood(loop)
            await loop.spawn(for: TenantContext(.unauthenticated(from: "10.0.0.1"))) {
                TenantContext.current.identify(as: .user("eve"))
                await LoopAccount.awaitTurn()
                self.note("new")
            }.finished()
        }
        #expect(self.order.value == ["eve", "eve", "eve", "new"])
    }

    @Test func `an account is freed with its last task`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            weak var account: LoopAccount?
            do {
                let own = LoopAccount(TenantContext(.user("ada")), on: loop)
                account = own
                await own.spawn { try? await loop.sleep(for: .milliseconds(1)) }.finished()
            }
            try await loop.sleep(for: .milliseconds(1))
            #expect(account == nil)
        }
    }

    @Test(.ci) func `the watchdog blames nobody for a thread that doesn't run`() async throws {
        try await withEnvironment { environment in
            environment.watchLoops { self.note($0.tenant.name) }
            // Blocks the thread beyond the limit, without using the processor.
            await environment.loops[1].spawn { usleep(1_300_000) }.finished()
            await environment.loops[1].spawn(for: TenantContext(.user("eve"))) {
                await withDiscardingTaskGroup { group in
                    group.addTask {
                        for _ in 0..<3_000 where self.order.value.isEmpty { spin(milliseconds: 10) }
                    }
                }
            }.finished()
        }
        #expect(self.order.value == ["eve"])
    }
}
