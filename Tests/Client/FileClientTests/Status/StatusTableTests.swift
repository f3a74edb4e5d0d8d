import FileClient
import Health
import Testing

struct StatusTableTests {
    /// Two nodes, of which the first leads both groups.
    private var status: ClusterStatus {
        var status = ClusterStatus(node: 1)
        status.toleratedLosses = 0
        status.nodes = [1, 2].map { (id: UInt32) in
            var report = NodeReport(node: id, version: "1.0", ready: true)
            report.groups = [0, 1].map { (group: UInt32) in
                var replica = NodeReport.Replica(group: group)
                (replica.term, replica.applied, replica.commit) = (3, UInt64(11 - id), 10)
                replica.repairs = NodeReport.Repairs()
                return replica
            }
            report.store = NodeReport.Store()
            report.store?.disks = [.init(path: "/a", state: .online)]
            report.store?.usableBytes = 2_000
            var node = ClusterStatus.Member(
                id: id, zone: "z\u{7}", address: "n\(id):1", roles: ["meta"], isDraining: false)
            (node.state, node.report) = (.up, report)
            return node
        }
        status.groups = [0, 1].map { ClusterStatus.Group(id: $0, voters: [1, 2]) }
        for index in 0...1 { status.groups[index].leader = 1 }
        return status
    }

    @Test func `the busiest tenants are listed with their longest wait`() {
        var (status, usage) = (self.status, TenantUsage(name: "ben"))
        (usage.requests, usage.bytes, usage.refusals) = (3, 1_000, 1)
        usage.waitMilliseconds = 6_000
        status.tenants = TenantUsage.heaviest(1, of: [usage, TenantUsage(name: "ada"), usage])
        #expect(
            StatusTable(status).lines[8...10] == [
                "TENANT (LAST MINUTE)  REQUESTS  TRAFFIC  ROWS  LONGEST WAIT  REFUSED",
                "ben                   6         2.0 kB   0     6000 ms       2", "",
            ])
    }

    @Test func `disks, capacity and the trend are shown`() {
        var status = self.status
        status.nodes[1].report?.store?.disks = [.init(path: "/a", state: .offline)]
        status.capacity = .init(usedBytes: 1, freeBytes: 90, growthBytesPerDay: 9, daysLeft: 10)
        let lines = StatusTable(status).lines
        #expect(lines.contains("2     /a    offline  0 B   0 B     0 B"))
        #expect(
            lines.contains(
                "usable capacity: 1 B used, 90 B free; +9 B a day, full in about 10 days"))
    }

    @Test func `a healthy cluster shows its nodes, groups and durability`() {
        #expect(
            StatusTable(self.status).lines == [
                "NODE  ADDRESS  ZONE    STATE  LEADS  BEHIND  CHUNKS  STORED  FREE",
                "1     n1:1     z\\u{7}  up     0,1    0       0       0 B     2.0 kB",
                "2     n2:1     z\\u{7}  up     -      2       0       0 B     2.0 kB", "",
                "GROUP  LEADER  TERM  APPLIED  VOTERS", "0      1       3     9-10     2 of 2",
                "1      1       3     9-10     2 of 2", "", "copies: none pending",
                "durability: an acknowledged write survives a power cut, not the loss of a node",
                "last backup: never; see holdfast help backup",
                "2 of 2 nodes responding to node 1, running 1.0", "", "HEALTHY",
            ])
    }

    @Test func `durability isn't promised until a new leader has counted the copies`() {
        var status = self.status
        status.nodes[0].report?.groups[1].repairs = nil
        let lines = StatusTable(status).lines
        #expect(lines.contains("copies: being counted"))
        #expect(!lines.contains { $0.hasPrefix("durability") })
    }

    @Test func `a silent node's figures show their age, and each problem says what to do`() {
        var status = self.status
        (status.nodes[1].state, status.nodes[1].staleSeconds) = (.down, 42)
        status.groups[1].leader = nil
        status.problems = [HealthProblem(.nodeDown, ["node 2 is down"])]
        let lines = StatusTable(status).lines
        #expect(lines[2].contains("DOWN") && lines[2].hasSuffix("2.0 kB  (42 s old)"))
        #expect(lines.contains("copies: unknown for group 1"))
        #expect(!lines.contains { $0.hasPrefix("durability") })
        #expect(
            Array(lines.suffix(5)) == [
                "WARNING node_down: A node is down", "  - node 2 is down",
                "  " + HealthCheck.nodeDown.advice, "  See runbooks.md#node_down",
                "DEGRADED: node_down",
            ])
    }

    @Test func `operations are listed with their time left, or the reason why they wait`() {
        var status = self.status
        status.operations = [
            .init(name: "repair", progress: "4 left", secondsLeft: 9),
            .init(name: "scrub", progress: "5 %", reason: "it is throttled"),
            .init(name: "drain", progress: "4 left", reason: "node 2 is down", isStalled: true),
        ]
        let lines = StatusTable(status).lines.drop { !$0.hasPrefix("OPERATION") }
        #expect(
            Array(lines.prefix(4)) == [
                "OPERATION  PROGRESS  STATE", "repair     4 left    running, 9 s left",
                "scrub      5 %       waiting: it is throttled",
                "drain      4 left    STALLED: node 2 is down",
            ])
    }

    @Test func `pending copies show their size, and whether all are counted`() {
        var status = self.status
        var repairs = NodeReport.Repairs()
        (repairs.copiesPending, repairs.bytesPending, repairs.bytesPerSecond) = (4, 3_000, 333)
        status.nodes[0].report?.groups[1].repairs = repairs
        #expect(StatusTable(status).lines.contains("copies: 4 pending (3.0 kB)"))
        var wiped = status
        wiped.nodes[0].report?.hasLostChunks = true
        status.nodes[0].report?.groups[1].repairs?.isCounting = true
        for status in [status, wiped] {
            #expect(StatusTable(status).lines.contains("copies: 4 or more pending (3.0 kB)"))
        }
    }

    @Test func `no durability is promised while a store may lack chunks`() {
        var status = self.status
        status.nodes[1].report?.store?.isCheckingHoldings = true
        let lines = StatusTable(status).lines
        #expect(!lines.contains { $0.hasPrefix("durability") })
    }

    @Test func `a cache node is up if any edge has heard from it`() {
        let views = [false, true].map { isUp in
            var status = self.status
            status.caches = [.init(node: 6, zone: "paris", role: "cache", isUp: isUp)]
            status.caches[0].hitPercent = isUp ? 75 : 10
            return status
        }
        let lines = CacheTable(views).lines
        #expect(
            lines == [
                "CACHE    ZONE   STATE  HITS  MEMORY  DISK  MISSED  DISK USED",
                "cache 6  paris  up     75%   0 B     0 B   0 B     -",
            ])
        #expect(StatusTable(views[1]).lines.contains(lines[1]))
    }
}
