import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

struct SignInScenarioTests {
    private static let key = [UInt8](repeating: 1, count: 32)

    /// Signs in, and lets the group give up the user's slot for a moment after `delay`.
    private static func signIn(
        _ user: UserName, releasingAfter delay: Duration, epoch: UInt64,
        on leader: MetaWorld.Process
    ) async -> SignInResponse? {
        guard let token = TokenHash(sha256: SHA256.hash(Array("\(epoch)".utf8))) else { return nil }
        let loop = leader.environment.loops[0]
        let slots = SlotRange(first: user.slot, last: user.slot)
        await leader.propose(AnyCommand(RetainSlots(slots: slots, epoch: Epoch(epoch))))
        async let outcome = leader.client.signIn(user, deadline: loop.now + .seconds(10)) {
            SignInRequest(
                group: $0, user: user, passwordKey: Self.key, token: token,
                label: "test", lifetimeSeconds: 60, address: "10.0.0.9")
        }
        try? await loop.sleep(for: delay)
        await leader.propose(AnyCommand(ReleaseSlots(slots: slots, epoch: Epoch(epoch + 1))))
        try? await loop.sleep(for: .milliseconds(20))
        await leader.propose(AnyCommand(RetainSlots(slots: slots, epoch: Epoch(epoch + 2))))
        return try? await outcome
    }

    @Test(.ci) func `a correct password is accepted whenever the user's slot is released`() throws {
        let world = try MetaWorld(preferredLeaders: [GroupID(1): NodeID(1)])
        let names = (0..<100).compactMap { UserName("user\($0)") }
        let user = try #require(names.first { $0.slot.rawValue < 8192 })
        let password = PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(Self.key))
        let create = CreateUser(
            name: user, isAdministrator: false, password: password, wrappedKey: [1])
        try world.run {
            let leader = world.machines[0]
            try await world.waitAsync("node 1 leads") {
                try await world.ask(leader) { await $0.propose(AnyCommand(create)) } == true
            }
            for step in 0..<20 as Range<UInt64> {
                let outcome = try await world.ask(leader) {
                    await Self.signIn(
                        user, releasingAfter: .microseconds(100 * step), epoch: 10 + 2 * step,
                        on: $0)
                }
                expectEqual(outcome, .signedIn, "step \(step)")
            }
        }
    }
}
