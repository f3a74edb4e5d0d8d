import Health
import TestSupport
import Testing

struct OperationTests {
    enum Work: CaseIterable {
        case repair, diskDrain, indexing, conversion, scrub, holdings, move, voters, keys, restore
    }

    /// A cluster whose nodes report their activity.
    private var cluster: Cluster {
        var cluster = Cluster()
        for node: UInt32 in 1...5 { cluster.reports[node]?.activity = NodeActivity() }
        return cluster
    }

    /// Shows an operation after some steps, and returns its name.
    @discardableResult
    private func show(_ work: Work, at step: UInt64 = 0, in cluster: inout Cluster) -> String {
        let left = 100 - step
        switch work {
        case .repair:
            cluster.reports[2]?.groups[1].repairs?.copiesPending = left
            return "repair and rebalancing"
        case .diskDrain:
            cluster.reports[3]?.store?.disks = [.init(path: "/b", state: .draining, chunks: left)]
            return "drain of /b on node 3"
        case .indexing:
            cluster.reports[3]?.store?.disks = [.init(path: "/b", state: .opening, id: "b")]
            cluster.reports[3]?.activity?.indexing = [.init(disk: "b", segmentsLeft: left)]
            return "indexing of /b on node 3"
        case .conversion:
            cluster.reports[2]?.groups[1].repairs?.chunksConverting = 5
            cluster.reports[2]?.groups[1].repairs?.chunksCoded = left
            return "conversion to copies"
        case .scrub:
            cluster.reports[3]?.activity?.scrub = .init(position: step)
            return "scrub of node 3"
        case .holdings:
            cluster.reports[3]?.store?.isCheckingHoldings = true
            cluster.reports[2]?.activity?.holdingsPages = step
            return "holdings check of node 3"
        case .move:
            cluster.known.moves = [.init(first: 0, last: 9, from: 1, to: 2)]
            cluster.reports[2]?.activity?.moves = [.init(group: 1, batches: step)]
            return "move of slots 0-9 from group 1 to 2"
        case .voters:
            cluster.reports[2]?.groups[1].voters = [1, 2, 3, 4]
            cluster.reports[5]?.activity?.snapshotBytes = step
            return "voter change of group 1"
        case .keys:
            cluster.reports[2]?.masterKeys = .init(
                held: ["a", "b"], active: "b", former: ["a"], secretsWaiting: left)
            return "master key rotation"
        case .restore:
            cluster.known.isRestoring = true
            cluster.reports[3]?.store?.usedBytes = step
            return "restore"
        }
    }

    /// Runs a round every 2 seconds, and returns the details of `operation_stalled` in the last.
    private func stalls(of cluster: inout Cluster, after seconds: Int = 110) -> [String] {
        for _ in 1..<(seconds / 2) { _ = cluster.check(after: 2) }
        return cluster.check(after: 2).problems.filter { $0.check == .operationStalled }
            .flatMap(\.details)
    }

    @Test(.full, arguments: Work.allCases)
    func `slow work raises no alarm, and stalled work is named within two minutes`(work: Work) {
        var cluster = self.cluster
        for step: UInt64 in 0..<3 {
            self.show(work, at: step, in: &cluster)
            #expect(self.stalls(of: &cluster, after: 80) == [])
        }
        let name = self.show(work, at: 3, in: &cluster)
        let stalls = self.stalls(of: &cluster)
        #expect(stalls.map { $0.hasPrefix(name + ": ") } == [true])
        self.show(work, at: 4, in: &cluster)
        #expect(self.stalls(of: &cluster, after: 2) == [])
    }

    @Test func `a repair without space stalls`() {
        var cluster = self.cluster
        self.show(.repair, in: &cluster)
        cluster.setDisks(of: 4, [1_000], used: 990)
        let stalls = self.stalls(of: &cluster)
        #expect(
            stalls == ["repair and rebalancing: node 4 has no space left for repairs and drains"])
    }

    @Test(arguments: [true, false])
    func `while others make copies, a full store stalls repair if it has work`(hasWork: Bool) {
        var cluster = self.cluster
        cluster.setDisks(of: 4, [1_000], used: 990)
        cluster.reports[4]?.activity?.isRepairOutOfSpace = hasWork
        cluster.reports[2]?.groups[1].repairs?.bytesPerSecond = 1_000
        var stalls: [String] = []
        for step: UInt64 in 0..<11 {
            self.show(.repair, at: step, in: &cluster)
            stalls = self.stalls(of: &cluster, after: 10)
        }
        let stall = "repair and rebalancing: node 4 has no space left for repairs and drains"
        #expect(stalls == (hasWork ? [stall] : []))
    }

    @Test func `a drain stalls while its target is down, unless that is paused`() {
        var cluster = self.cluster
        cluster.known.nodes[4] = .init(
            id: 5, zone: "z", address: "a", roles: ["store"], isDraining: true, share: .leaving)
        self.show(.repair, in: &cluster)
        cluster.silence(4)
        #expect(self.stalls(of: &cluster) == ["drain of node 5: node 4 is down"])
        cluster.known.nodes[3].pausedSeconds = 600
        #expect(self.stalls(of: &cluster) == [])
    }

    @Test func `throttled work says so, and doesn't stall`() {
        var cluster = self.cluster
        self.show(.repair, in: &cluster)
        cluster.reports[3]?.activity = .init(
            isRepairThrottled: true, scrub: .init(isThrottled: true))
        #expect(self.stalls(of: &cluster) == [])
        let reasons = cluster.check().operations?.compactMap(\.reason)
        #expect(reasons == ["node 3 is throttled", "it is throttled"])
    }

    @Test func `a backup is listed once while it has the hold`() {
        var cluster = self.cluster
        cluster.reports[2]?.activity?.isBackupHeld = true
        #expect(self.stalls(of: &cluster) == [])
        let names = cluster.check().operations?.map(\.name)
        #expect(names == ["backup or prune"])
        cluster.reports[3]?.activity?.backupProgress = "starting"
        let scheduled = cluster.check().operations?.map(\.name)
        #expect(scheduled == ["scheduled backup on node 3"])
    }

    @Test func `a rotation names the node that lacks the new key`() {
        var cluster = self.cluster
        for node: UInt32 in 1...4 {
            cluster.reports[node]?.masterKeys = .init(held: ["a", "b"], active: "a")
        }
        let stalls = self.stalls(of: &cluster)
        #expect(stalls == ["master key rotation: node 5 lacks the new master.keys"])
    }

    @Test func `a node that rarely asks believes the monitors, until it sees progress`() {
        var cluster = self.cluster
        self.show(.scrub, in: &cluster)
        _ = cluster.check()
        #expect(cluster.check(after: 600).problems == [])
        cluster.reports[2]?.activity?.stalls = ["scrub of node 3: no progress"]
        #expect(cluster.check(after: 600).problems.map(\.check) == [.operationStalled])
        self.show(.scrub, at: 1, in: &cluster)
        #expect(cluster.check().problems == [])
    }
}
