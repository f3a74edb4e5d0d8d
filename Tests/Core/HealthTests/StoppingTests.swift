import Health
import Testing

struct StoppingTests {
    @Test(arguments: [(1, false), (2, false), (3, true), (5, true)] as [(UInt32, Bool)])
    func `a healthy cluster of three or more can spare a node`(nodes: UInt32, isOK: Bool) {
        var cluster = Cluster(nodes: nodes)
        #expect(cluster.check().reasonsNotToStop(1).isEmpty == isOK)
    }

    @Test func `five nodes can spare a second one, but not a third that stopped a moment ago`() {
        var cluster = Cluster()
        cluster.silence(5)
        #expect(cluster.check().reasonsNotToStop(3) == [])
        cluster.silence(4)
        #expect(
            cluster.check(after: 1).reasonsNotToStop(3) == [
                "each of groups 0, 1 would have 2 of 5 voters, and needs 3",
                "uploads need 3 of the stores, and 2 would accept them",
                "some chunks might have no copy on a running store",
            ])
    }

    @Test func `the last copy is not left to a store that may have been restored`() {
        var cluster = Cluster()
        cluster.reports[4]?.store?.isCheckingHoldings = true
        #expect(cluster.check().reasonsNotToStop(3) == [])
        cluster.silence(5)
        let status = cluster.check()
        #expect(status.reasonsNotToStop(4) == [])
        #expect(
            status.reasonsNotToStop(3) == ["node 4 is still checking that it has all of its chunks"]
        )
    }

    @Test func `a voter that is far behind or recovering doesn't count`() {
        var cluster = Cluster(nodes: 3)
        cluster.reports[2]?.groups[0].commit = 5_000
        cluster.reports[3]?.groups[1].isRecovering = true
        #expect(
            cluster.check().reasonsNotToStop(1)
                == ["each of groups 0, 1 would have 1 of 3 voters, and needs 2"])
    }

    @Test func `no store may stop while a chunk has one copy, or might have`() {
        var cluster = Cluster()
        cluster.reports[2]?.groups[1].repairs?.chunksWithOneCopy = 1
        #expect(
            cluster.check().reasonsNotToStop(3) == [
                "some chunks might have no copy on a running store"
            ])
        cluster.reports[2]?.groups[1].repairs = nil
        #expect(
            cluster.check().reasonsNotToStop(3) == ["the copies of chunks are still being counted"])
    }
}
