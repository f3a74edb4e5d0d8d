import IORuntime
import MetaNode
import Primitives
import TestSupport
import Testing

struct FairEvaluationTests {
    private let ada = Tenant.user("ada")
    private let eve = Tenant.user("eve")
    private let now = Instant(nanoseconds: 0)

    @Test func `tenants lead entries in inverse proportion to their cost`() {
        var (order, turns) = (ProposalOrder(), [0, 0])
        for _ in 0..<110 {
            let first = order.arrange([(eve, false), (ada, false)], at: now)[0]
            turns[first] += 1
            let cost = first == 0 ? (eve, false, 100_000) : (ada, false, 10_000)
            order.evaluated([cost], in: .zero, at: now)
        }
        #expect((9...11).contains(turns[0]))
    }

    @Test func `the system and a few revocations go first, but can't starve the rest`() {
        var order = ProposalOrder()
        let waiting = [(ada, false)] + Array(repeating: (eve, true), count: 5) + [(.system, false)]
        expectEqual(order.arrange(waiting, at: now), [1, 2, 3, 4, 6, 0, 5])
        order.evaluated([(eve, true, 100)], in: .zero, at: now)
        expectEqual(order.arrange(waiting, at: now).first, 0)
    }

    @Test func `after a costly revocation, a tenant overtakes only itself`() {
        var order = ProposalOrder()
        order.evaluated([(eve, true, 5_000)], in: .zero, at: now)
        expectEqual(order.arrange([(eve, false), (eve, true), (ada, false)], at: now), [2, 1, 0])
    }

    @Test func `entries are short only while a group is shared`() {
        var order = ProposalOrder()
        for tenant in [eve, ada] { order.received(from: tenant, at: now) }
        expectEqual([now, now + .seconds(5)].map(order.entryRows), [2_048, 8_192])
    }

    @Test(arguments: [false, true])
    func `a tenant rests after a long command, unless it is alone`(isShared: Bool) {
        var order = ProposalOrder()
        for tenant in [eve, isShared ? ada : .system] { order.received(from: tenant, at: now) }
        order.evaluated([(eve, false, 250_000)], in: .seconds(1), at: now)
        expectEqual(order.mustRest(eve, isUrgent: false, at: now + .seconds(2)), isShared)
        #expect(!order.mustRest(eve, isUrgent: true, at: now))
        #expect(!order.mustRest(eve, isUrgent: false, at: now + .seconds(3)))
    }
}
