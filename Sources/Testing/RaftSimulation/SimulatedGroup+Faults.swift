import Consensus
import Primitives

extension SimulatedGroup {
    /// A violated safety or liveness property.
    package enum Violation: Error, Equatable {
        case twoLeaders(Term)
        case committedDiffers(LogIndex)
        case leaderLacksCommitted(LogIndex, leader: NodeID)
        case committedWithoutMajority(LogIndex)
        case electableWithoutCommitted(LogIndex, NodeID)
        case termWentBack(NodeID)
        case sentBeforePersisted(NodeID, String)
        case staleRead(LogIndex, after: LogIndex)
        case appliedOutOfOrder(NodeID)
        case error(NodeID, String)
        case limitExceeded(NodeID, String)
        case notConverged(String)
    }

    /// The log corruption that may occur between a crash and the restart.
    package enum Damage {
        case none
        /// A minority of the replicas at a time lose a suffix of their log.
        case minority
        /// Any replica may lose a suffix. The only guarantee left is Leader Completeness.
        case anywhere
        /// Like `minority`, but the replicas are unaware of their loss.
        case forgotten
    }

    /// Sets limits that are low enough for a run to reach each of them.
    static func setBounds(of settings: inout RaftSettings) {
        settings.heartbeatTicks = 2
        settings.electionTicks = 8
        settings.fastElectionTicks = 2
        settings.batchEntries = 6
        settings.maxAppendBytes = 150
        settings.maxInflightAppends = 3
        settings.maxInflightBytes = 400
        settings.maxEntryBytes = 300
        settings.maxUnappliedBytes = 1500
        settings.maxApplyingBytes = 200
        settings.maxCachedBytes = 300
        settings.maxWaitingReads = 20
        settings.maxReadRounds = 3
    }
}
