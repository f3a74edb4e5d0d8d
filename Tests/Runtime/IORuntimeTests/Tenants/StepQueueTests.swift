import IORuntime
import Primitives
import Testing

/// A loop in virtual time, whose steps have known lengths.
private final class Loop {
    private struct Step {
        let tenant: Tenant
        let microseconds: Int64
    }

    private var queue = StepQueue<Step>()
    private(set) var now = Instant(nanoseconds: 0)

    var pause: Duration { self.queue.pausedUntil.map { max($0, self.now) - self.now } ?? .zero }
    var isEmpty: Bool { self.queue.isEmpty }

    func isOverShare(_ tenant: Tenant) -> Bool { self.queue.isOverShare(tenant) }

    func add(_ count: Int = 1, of tenant: Tenant, microseconds: Int64 = 100) {
        for _ in 0..<count {
            self.queue.append(Step(tenant: tenant, microseconds: microseconds), of: tenant)
        }
    }

    /// Runs steps without pausing, and returns their tenants.
    @discardableResult
    func run(_ count: Int) -> [Tenant] {
        (0..<count).compactMap { _ in
            guard let step = self.queue.popFirst() else { return nil }
            self.now = self.now + .microseconds(step.microseconds)
            self.queue.charge(nanoseconds: step.microseconds * 1_000, to: step.tenant, at: self.now)
            return step.tenant
        }
    }
}

struct StepQueueTests {
    private let loop = Loop()
    private let ada = Tenant.user("ada")
    private let eve = Tenant.user("eve")

    @Test func `busy tenants get equal time, however long their steps are`() {
        self.loop.add(100, of: self.eve, microseconds: 10_000)
        self.loop.add(2_000, of: self.ada)
        #expect(self.loop.run(1_010).count { $0 == self.eve } == 10)
    }

    @Test func `more networks get strangers no more time`() {
        for host in 0..<2_000 {
            self.loop.add(of: .unauthenticated(from: "10.0.\(host / 256).\(host % 256)"))
        }
        self.loop.add(2_000, of: self.ada)
        #expect(self.loop.run(200).count { $0 == self.ada } == 100)
        #expect(self.loop.run(4_000).count == 3_800 && self.loop.isEmpty)
    }

    @Test func `a stranger overtakes the long steps of another network`() {
        let visitor = Tenant.unauthenticated(from: "10.0.0.2")
        self.loop.add(16, of: .unauthenticated(from: "10.0.0.1"), microseconds: 2_000_000)
        self.loop.run(1)
        self.loop.add(20, of: visitor)
        #expect(self.loop.run(20).allSatisfy { $0 == visitor })
    }

    @Test func `a lone tenant never rests, even with new connections`() {
        self.loop.add(2, of: self.eve, microseconds: 50_000)
        self.loop.add(of: .unauthenticated(from: "10.0.0.1"))
        self.loop.run(2)
        #expect(self.loop.pause == .zero)
    }

    @Test(arguments: [(4_000, 0), (20_000, 19_900), (2_000_000, 100_000)] as [(Int64, Int64)])
    func `after a long step, its tenant rests while another may be waiting for a disk`(
        microseconds: Int64, pause: Int64
    ) {
        self.loop.add(2, of: self.eve, microseconds: microseconds)
        self.loop.add(of: self.ada)
        self.loop.run(2)
        #expect(self.loop.pause == .microseconds(pause))
        self.loop.add(of: .unauthenticated(from: "10.0.0.1"))
        #expect(self.loop.pause == .zero)
    }

    @Test func `two networks with long steps rest too`() {
        for host in 1...2 {
            self.loop.add(3, of: .unauthenticated(from: "10.0.0.\(host)"), microseconds: 20_000)
        }
        self.loop.run(2)
        self.loop.add(of: .unauthenticated(from: "10.0.0.3"))
        self.loop.run(1)
        #expect(self.loop.pause == .microseconds(19_900))
    }

    @Test func `a tenant is over its share until it has paid for a long step`() {
        self.loop.add(of: self.eve, microseconds: 20_000)
        self.loop.add(of: self.ada)
        self.loop.run(2)
        #expect([self.eve, self.ada].map(self.loop.isOverShare) == [true, false])
    }
}
