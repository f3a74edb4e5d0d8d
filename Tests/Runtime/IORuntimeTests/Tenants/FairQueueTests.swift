import IORuntime
import Testing

@Suite struct FairQueueTests {
    /// A queue whose tenants are written as paths, such as `anna/link/address`.
    private struct Queue {
        var core: FairQueue
        var dropped: [String] = []
        private var lastPermit: UInt64 = 0

        init(capacity: Int = .max, reserve: Int = 0, maxWaiting: Int = .max) {
            self.core = FairQueue(capacity: capacity, reserve: reserve, maxWaiting: maxWaiting)
        }

        mutating func add(_ path: String, count: Int = 1, size: Int = 1, cost: Int = 1) {
            let tenant = Tenant(path: path.split(separator: "/").map { String($0) })
            for _ in 0..<count {
                self.lastPermit += 1
                let demand = FairQueue.Demand(
                    permit: self.lastPermit, tenant: tenant, size: size, cost: cost)
                if let excess = self.core.append(demand) { self.dropped.append(excess.tenant.name) }
            }
        }

        mutating func grant(upTo count: Int = 1000) -> [String] {
            (0..<count).compactMap { _ in self.core.popFirst()?.tenant.path.joined(separator: "/") }
        }
    }

    @Test func `tenants get equal cost, whatever they queue`() {
        var queue = Queue()
        queue.add("heavy", count: 500, cost: 10)
        queue.add("light", count: 200)
        #expect(queue.grant(upTo: 110).count { $0 == "heavy" } == 10)
    }

    @Test func `a newcomer goes first, but gets no credit for having been idle`() {
        var queue = Queue()
        queue.add("old", count: 200)
        _ = queue.grant(upTo: 100)
        queue.add("new", count: 10)
        #expect(queue.grant(upTo: 4) == ["new", "old", "new", "old"])
    }

    @Test func `a late charge delays a tenant that sends one demand at a time`() {
        var queue = Queue()
        queue.add("slow")
        queue.add("other", count: 200)
        _ = queue.grant(upTo: 1)
        queue.core.charge(100, to: .user("slow"))
        queue.core.release(1, of: .user("slow"))
        queue.add("slow")
        #expect(queue.grant().firstIndex(of: "slow") == 101)
    }

    @Test func `more links and addresses buy no more service`() {
        var queue = Queue()
        for address in 0..<100 { queue.add("anna/hot/\(address)") }
        queue.add("anna/quiet/1", count: 100)
        queue.add("ben", count: 100)
        let served = queue.grant(upTo: 100)
        #expect(served.count { $0 == "ben" } == 50)
        #expect(served.count { $0 == "anna/quiet/1" } == 25)
    }

    @Test func `an endless stream of new tenants starves nobody`() {
        var queue = Queue()
        queue.add("anna", count: 100)
        var served: [String] = []
        for stranger in 0..<100 {
            queue.add("\(stranger)")
            served += queue.grant(upTo: 1)
        }
        #expect(served.count { $0 == "anna" } >= 10)
    }

    @Test func `a lone tenant holds the capacity, and others still find the reserve`() {
        var queue = Queue(capacity: 100, reserve: 16)
        queue.add("anna/0", count: 200)
        #expect(queue.grant().count == 100)
        for link in 1...50 { queue.add("anna/\(link)") }
        #expect(queue.grant().count == 8)
        queue.add("ben", count: 50)
        queue.add("cora")
        #expect(queue.grant().sorted() == ["ben", "ben", "ben", "ben", "cora"])
    }

    @Test func `small demands don't overtake a large one whose turn it is`() {
        var queue = Queue(capacity: 10)
        queue.add("small", count: 20)
        _ = queue.grant()
        queue.add("large", size: 8)
        queue.core.release(7, of: .user("small"))
        #expect(queue.grant() == [])
        queue.core.release(1, of: .user("small"))
        #expect(queue.grant() == ["large"])
    }

    @Test func `a full queue drops the demands of the tenant that has most of it`() {
        var queue = Queue(maxWaiting: 4)
        queue.add("anna", count: 5)
        queue.add("ben")
        queue.add("cora")
        #expect(queue.dropped == ["anna", "anna", "anna"])
        #expect(queue.grant() == ["anna", "ben", "cora", "anna"])
    }

    @Test func `the networks of one IPv6 site are one division`() {
        let paths = ["2001:db8:1:2::5", "2001:db8:1:3::5", "2001:db8:2::5"].map {
            Tenant.unauthenticated(from: $0).path
        }
        #expect(paths[0][1] == paths[1][1] && paths[0][2] != paths[1][2])
        #expect(paths[0][1] != paths[2][1])
    }
}
