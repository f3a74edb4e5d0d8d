import Health
import Testing

struct LossTests {
    /// Seven stores, of which the first three vote, and the last three have died and been replaced.
    private var repaired: Cluster {
        var cluster = Cluster(nodes: 7)
        for group in 0...1 { cluster.reports[2]?.groups[group].voters = [1, 2, 3] }
        cluster.silence(5, 6, 7)
        for index in 4...6 { cluster.known.nodes[index].share = .uncounted }
        return cluster
    }

    @Test(
        arguments: [(1, 1, 0), (3, 2, 1), (3, 3, 1), (4, 3, 1), (5, 2, 1), (5, 3, 2), (7, 3, 2)]
            as [(UInt32, Int, Int)])
    func `the tolerated losses depend on the numbers of voters and copies`(
        voters: UInt32, copies: Int, losses: Int
    ) {
        var cluster = Cluster(nodes: voters)
        cluster.known.copies = copies
        #expect(cluster.check().toleratedLosses == losses)
    }

    @Test(arguments: [(nil, 0), (1, 0), (2, 1)] as [(UInt64?, Int)])
    func `pending copies cost nothing if all are moves`(moving: UInt64?, losses: Int) {
        var cluster = Cluster()
        cluster.silence(5)
        cluster.reports[2]?.groups[1].repairs?.copiesPending = 2
        cluster.reports[2]?.groups[1].repairs?.copiesMoving = moving
        #expect(cluster.check().toleratedLosses == losses)
    }

    @Test func `stores whose copies were replaced cost nothing`() {
        var cluster = self.repaired
        let status = cluster.check()
        #expect(status.problems.map(\.check) == [.nodeDown])
        #expect(status.reasonsNotToStop(4) == [])
        #expect(status.hasFullRedundancy)
    }

    @Test func `a third store that dies after two repairs loses no data`() {
        var cluster = self.repaired
        cluster.known.nodes[4].share = .assigned
        let status = cluster.check()
        #expect(status.problems.map(\.check) == [.nodeDown])
        #expect(!status.hasFullRedundancy)
    }

    @Test(arguments: [
        NodeReport.Repairs(layout: 0, chunksUnplaced: 0),
        NodeReport.Repairs(layout: 1, chunksUnplaced: 1),
        NodeReport.Repairs(isCounting: true, layout: 1, chunksUnplaced: 0), NodeReport.Repairs(),
    ])
    func `counts that may include dead stores prove nothing`(repairs: NodeReport.Repairs) {
        var cluster = self.repaired
        cluster.reports[2]?.groups[1].repairs = repairs
        let status = cluster.check()
        #expect(status.loss(without: [4]).chunks.isUnknown)
        #expect(status.toleratedLosses == nil)
        #expect(status.reasonsNotToStop(4) != [])
    }

    @Test func `every store that may have been restored is named, and none is relied on`() {
        var cluster = Cluster()
        cluster.reports[4]?.store?.isCheckingHoldings = true
        cluster.reports[5]?.store = nil
        let status = cluster.check()
        let details = [4, 5].map { "node \($0) is still checking that it has all of its chunks" }
        #expect(status.problems == [HealthProblem(.copiesMissing, details)])
        #expect(status.reasonsNotToStop(1) == [details[0]])
        #expect(status.toleratedLosses == 0)
    }

    @Test func `a removed store is a loss before the layout has followed`() {
        var cluster = Cluster()
        var removed = ClusterStatus.Member(
            id: 6, zone: "z", address: "a", roles: ["store"], isDraining: false)
        removed.share = .assigned
        cluster.known.removedStores = [removed]
        let status = cluster.check(removed: [6])
        #expect(status.problems.map(\.check) == [.copiesMissing])
        #expect(status.toleratedLosses == 1)
    }

    @Test func `the removal of drained stores makes nothing unavailable during a repair`() {
        var cluster = Cluster(nodes: 8)
        for group in 0...1 { cluster.reports[2]?.groups[group].voters = [1, 2, 3] }
        for index in 5...7 { cluster.known.nodes[index].share = .leaving }
        cluster.known.removedStores = Array(cluster.known.nodes[5...])
        cluster.known.nodes.removeLast(3)
        cluster.reports[2]?.groups[1].repairs?.copiesPending = 1
        #expect(cluster.check(removed: [6, 7, 8]).problems.map(\.check) == [.copiesMissing])
    }

    @Test func `a removed voter is a problem until the change of voters has ended`() {
        var cluster = Cluster()
        cluster.known.nodes.removeLast()
        let problems = cluster.check(removed: [5]).problems
        cluster.known.problems = problems
        for group in 0...1 { cluster.reports[2]?.groups[group].voters = [1, 2, 3, 4] }
        for isChanging in [true, false] {
            cluster.reports[2]?.groups[0].isReconfiguring = isChanging
            #expect(cluster.check(removed: [5]).isDegraded == isChanging)
        }
    }

    @Test func `the status isn't healthy until the chunks are counted by a new layout`() {
        var cluster = Cluster()
        cluster.known.layout = 2
        #expect(cluster.check().problems.flatMap(\.details) == ["the copies are being counted"])
    }

    @Test func `the status isn't healthy while a new leader has no count`() {
        var cluster = Cluster()
        cluster.reports[2]?.groups[1].repairs = nil
        // The previous round's count covers a handover.
        #expect(cluster.check(after: 2).problems == [])
        let problems = cluster.check(after: 2).problems
        #expect(problems.map(\.check) == [.copiesMissing])
        // No copy was known to be missing, so only the outage that follows is reported.
        cluster.known.problems = problems
        cluster.silence(5)
        #expect(cluster.check().problems.map(\.check) == [.nodeDown])
    }

    @Test(arguments: [NodeReport.Repairs(layout: 1, chunksUnplaced: 50), NodeReport.Repairs()])
    func `steady writes and the reports of an older release allow a rolling restart`(
        repairs: NodeReport.Repairs
    ) {
        var cluster = Cluster(nodes: 3)
        cluster.reports[2]?.groups[1].repairs = repairs
        let status = cluster.check()
        #expect(status.problems == [])
        #expect(status.reasonsNotToStop(1) == [])
    }

    @Test func `no chunk is lost while a store or a disk can't be asked`() {
        var clusters = [Cluster](repeating: Cluster(), count: 4)
        clusters[0].silence(5)
        clusters[1].reports[5]?.store = nil
        clusters[2].reports[5]?.store?.disks[0].state = .offline
        clusters[3].reports[5]?.store?.disks[0].state = .opening
        for var cluster in clusters {
            cluster.reports[2]?.groups[1].repairs?.chunksWithoutCopy = 1
            let errors = cluster.check(after: 1).problems.filter { $0.severity == .error }
            #expect(errors.map(\.check) == [.dataUnavailable])
        }
    }

    @Test func `a rolling restart waits until the previous node has started and caught up`() {
        var (starting, behind) = (Cluster(), Cluster())
        starting.reports[5]?.ready = false
        for node: UInt32 in 1...4 { behind.reports[node]?.groups[1].applied = 5_000 }
        for status in [starting.check(), behind.check()] {
            #expect(status.reasonsNotToStop(1) == ["node 5 is still starting or catching up"])
            #expect(status.reasonsNotToStop(5) == [])
        }
    }

    @Test func `the metadata is not left to a voter without the master key`() {
        var cluster = Cluster(nodes: 2)
        for group in 0...1 { cluster.reports[2]?.groups[group].voters = [2] }
        #expect(cluster.check().loss(without: [1]).metadata == .safe)
        cluster.reports[2]?.lacksMasterKey = true
        #expect(cluster.check().loss(without: [1]).metadata.isLost)
    }

    @Test func `a lost chunk keeps a store only until a census clears it`() {
        var (cluster, census) = (Cluster(), ChunkCensus())
        cluster.reports[2]?.groups[1].repairs?.chunksWithoutCopy = 1
        let status = cluster.check()
        #expect(status.loss(without: [1]).chunks.isUnknown)
        #expect(status.loss(without: [1], census: census).chunks == .safe)
        census.unconfirmed = 1
        #expect(status.loss(without: [1], census: census).chunks.isUnknown)
        (census.unconfirmed, census.isComplete) = (0, false)
        #expect(status.loss(without: [1], census: census).chunks.isUnknown)
    }
}
