import Catalog
import Consensus
import Health
import Primitives

extension NodeReport.Replica {
    init(_ group: GroupID, _ driver: GroupDriver, repairs: RepairProgress?) {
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
        self.differsFrom = driver.audit.differing.map(\.rawValue)
        self.repairs = repairs.map { NodeReport.Repairs($0) }
    }
}

extension NodeReport.Repairs {
    fileprivate init(_ progress: RepairProgress) {
        let count = progress.ledger.count
        self.init()
        self.isCounting = progress.isCounting
        self.copiesPending = count.copiesPending
        self.bytesPending = count.bytesPending
        self.chunksWithOneCopy = count.chunksWithOneCopy
        self.chunksWithoutCopy = count.chunksWithoutCopy
        if count.bytesPending > 0, progress.bytesPerSecond > 0 {
            self.secondsLeft = count.bytesPending / progress.bytesPerSecond
        }
    }
}
