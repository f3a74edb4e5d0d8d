import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

@Suite struct AuthorizationTests {
    /// A credential that counts its checks. If `isValid` is `nil`, the metadata is unavailable.
    private final class Credential: Sendable {
        let state = Mutex<(isValid: Bool?, checks: Int)>((true, 0))
    }

    private func run(
        _ test:
            @escaping @Sendable (Authorization, Credential, any EventLoop) async throws -> Void
    ) {
        let simulator = Simulator(seed: 1)
        let loop = simulator.makeNode("edge", host: "10.0.0.1").environment.simulatedLoops[0]
        simulator.spawn("request", on: loop) {
            let (authorization, credential) = (Authorization(on: loop), Credential())
            authorization.setCredential { lookups in
                let isValid = credential.state.withLock { state in
                    state.checks += 1
                    return state.isValid
                }
                if isValid == true { return }
                if isValid == false { throw Denial.unknown(.session) }
                try await loop.sleep(for: lookups.deadline - loop.now)
                throw AccessError.unavailable("no leader")
            }
            do { try await test(authorization, credential, loop) } catch { Issue.record(error) }
        }
        expectEqual(simulator.run(for: .seconds(600)).ending, .finished)
        simulator.discard()
    }

    @Test func `a short request is not checked again, and a long one twice a second`() {
        self.run { authorization, credential, loop in
            var checks: [Int] = []
            for _ in 1...6 {
                try await loop.sleep(for: .milliseconds(260))
                try await authorization.validate()
                checks.append(credential.state.withLock { $0.checks })
            }
            expectEqual(checks, [0, 1, 1, 2, 2, 3])
        }
    }

    @Test func `a revoked request stays revoked when access is granted again`() {
        self.run { authorization, credential, loop in
            for isValid in [false, true] {
                credential.state.withLock { $0.isValid = isValid }
                try await loop.sleep(for: Authorization.period)
                await #expect(throws: Denial.revoked(.unknown(.session))) {
                    try await authorization.validate()
                }
            }
        }
    }

    @Test func `a drive's refusal ends access, and is kept as the reason`() {
        self.run { authorization, _, loop in
            authorization.require { _ in throw DriveRefusal.noSuchItem }
            try await loop.sleep(for: Authorization.period)
            await #expect(throws: Denial.revoked(.invisibleItem)) {
                try await authorization.validate()
            }
        }
    }

    @Test func `a further permission replaces none, and each stays until it is released`() {
        self.run { authorization, _, loop in
            authorization.release(authorization.require { _ in throw Denial.outsideScope })
            authorization.require { _ in throw Denial.role }
            authorization.require { _ in }
            try await loop.sleep(for: Authorization.period)
            await #expect(throws: Denial.revoked(.role)) { try await authorization.validate() }
        }
    }

    @Test(arguments: [false, true])
    func `a credential that is revoked while a later check waits is noticed`(isTransfer: Bool) {
        self.run { authorization, credential, loop in
            authorization.require { _ in
                credential.state.withLock { $0.isValid = false }
                try await loop.sleep(for: .seconds(3))
            }
            // The grace period is over, so a transfer waits for its checks too.
            try await loop.sleep(for: .seconds(6))
            await #expect(throws: Denial.revoked(.unknown(.session))) {
                if isTransfer { return try await authorization.validate() }
                try await authorization.confirm(by: loop.now + .seconds(10))
            }
        }
    }

    @Test func `checks that are always slow still pass`() {
        self.run { authorization, credential, loop in
            authorization.require { _ in try await loop.sleep(for: .seconds(3)) }
            try await authorization.recheck(by: loop.now + .seconds(10))
            #expect(credential.state.withLock { $0.checks } <= 2)
        }
    }

    @Test func `a transfer on a partitioned edge stops within five seconds`() {
        self.run { authorization, credential, loop in
            credential.state.withLock { $0.isValid = nil }
            let began = loop.now
            var lastMoved = began
            while (try? await authorization.validate()) != nil {
                lastMoved = loop.now
                try await loop.sleep(for: .milliseconds(50))
            }
            #expect((Duration.seconds(4)...Duration.seconds(5.5)).contains(lastMoved - began))
        }
    }
}
