import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

struct LiveSubjectTests {
    @Test(.ci) func `a long-running job sees changes to its user within a second`() throws {
        let (bob, crew) = (try #require(UserName("bob")), try #require(UserName("crew")))
        var settings = SimulatedClusterSettings()
        settings.buckets.append(bob.drive)
        try Testbed(seed: 335, settings).run { testbed in
            _ = try await testbed.signIn(bob)
            let group = try #require(try testbed.node(0).cluster.group(owning: bob.slot))
            let join = SetMembership(of: bob, in: crew, as: .editor)
            _ = try await testbed.submit(AnyCommand(join), in: group)
            var subject = Subject(bob)
            subject.teams = [Membership(.editor, in: crew)]
            let began = subject
            let live = try await testbed.retry {
                await $0.withAccess(on: testbed[1]) { access, _, _ in
                    LiveSubject(began, DriveAccess(access))
                }
            }
            /// Returns the user's teams as the job sees them, or `nil` if the job must stop.
            func teams() async throws -> [Membership]? {
                try await testbed.retry {
                    await $0.withAccess(on: testbed[1]) { _, _, deadline in
                        do {
                            return try await live.current(deadline: deadline).teams
                        } catch {
                            guard error as? DriveRefusal == .forbidden else {
                                throw AccessError.unavailable("\(error)")
                            }
                            return nil
                        }
                    }
                }
            }
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            try await expectEqual(teams(), subject.teams)
            let leave = SetMembership(of: bob, in: crew, as: nil)
            _ = try await testbed.submit(AnyCommand(leave), in: group)
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            try await expectEqual(teams(), [])
            var changes = UserChanges()
            changes.isDisabled = true
            _ = try await testbed.submit(AnyCommand(ChangeUser(bob, changes)), in: group)
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            try await expectNil(teams())
        }
    }
}
