import Catalog
import Consensus
import Health
import Placement
import Primitives

extension NodeReport.Replica {
    init(_ group: GroupID, _ driver: GroupDriver, _ repairs: RepairProgress?, _ layout: Layout?) {
        let status = driver.replica.status
        self.init(group: group.rawValue)
        self.term = status.term.rawValue
        self.leader = status.leader?.rawValue
        self.voters = status.members.voters.map(\.rawValue)
        self.isReconfiguring = status.isChanging || !status.members.outgoingVoters.isEmpty
        self.applied = status.applied.rawValue
        self.commit = status.commit.rawValue
        self.isRecovering = status.recoveryTarget != nil
        self.isFenced = driver.isFenced
        if status.role == .leader {
            self.clockErrorSeconds = driver.logClock.error.components.seconds
        }
        self.differsFrom = driver.agreement.differing.map(\.rawValue)
        self.repairs = repairs.map { NodeReport.Repairs($0) }
        // The count is from the leader's last step, and the layout may have changed since.
        if repairs?.ledger.layout != layout?.version { self.repairs?.isCounting = true }
    }
}

extension NodeReport.Repairs {
    fileprivate init(_ progress: RepairProgress) {
        let count = progress.ledger.count
        self.init()
        self.isCounting = progress.isCounting
        self.layout = progress.ledger.layout.rawValue
        self.chunksUnplaced = count.chunksUnplaced
        self.copiesPending = count.copiesPending
        if progress.onlyMoves { self.copiesMoving = count.copiesPending }
        self.bytesPending = count.bytesPending
        self.chunksInOneZone = UInt64(progress.holdersInOneZone.count)
        self.holdersInOneZone = Set(progress.holdersInOneZone).map(\.rawValue).sorted()
        self.chunksWithOneCopy = count.chunksWithOneCopy
        self.chunksWithoutCopy = count.chunksWithoutCopy
        (self.chunksConverting, self.chunksCoded) = (count.chunksConverting, count.chunksCoded)
        (self.bytesCoded, self.codedDiskBytes) = (count.bytesCoded, count.codedDiskBytes)
        if progress.bytesPerSecond > 0 { self.bytesPerSecond = progress.bytesPerSecond }
    }
}
