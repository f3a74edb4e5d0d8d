import Consensus
import OrderedStorage
import Primitives

/// Why the meta role ends its process.
struct MetaEnding: Sendable {
    let status: Int32
    /// For the operator.
    let reason: String

    /// This node's copy of the metadata is damaged.
    static func damaged(_ reason: String) -> Self {
        Self(
            status: MetaSettings.damagedStatus,
            reason: "\(reason); this node's copy of the metadata is damaged: the next start "
                + "recovers it from the other nodes")
    }

    /// There is proof that a group's log is not what this node believes.
    static func provenWrong(_ error: ReplicaError, in group: GroupID) -> Self {
        switch error {
        case .entriesLost:
            // The row of term and vote is written with every change of the log. When a leader
            // counts on an answer of this node that neither of them contains, the whole store went
            // back to an earlier state. A log file that is cut short at its end has this effect.
            Self(
                status: MetaSettings.forgottenStatus,
                reason: "group \(group): \(error); the Raft log went back to an earlier state")
        case .commitContradicted, .secondLeader:
            // No log shows this by itself. The next start would find this log sound, vote, and drop
            // entries that were acknowledged. An operator has to find out which side forgot, so
            // everything stays as it is until then.
            Self(
                status: MetaSettings.forgottenStatus,
                reason: "group \(group): \(error); a majority decided the same twice, so that "
                    + "this node or another one has forgotten. Keep this directory until it is "
                    + "known which")
        case .diverged, .malformedEntries, .damagedStorage:
            .damaged("group \(group): \(error)")
        }
    }

    /// A write to `place` failed. Where the disk was full, the write was not acknowledged, and the
    /// next start drops its torn end. After any other fault the content of the disk is unknown. The
    /// disks of a cluster fill together: if a full disk counted as damage, all nodes would be
    /// damaged.
    static func unwritten(_ place: String, _ error: StoreError) -> Self {
        switch error {
        case .full:
            Self(
                status: MetaSettings.diskFullStatus,
                reason: "\(place) could not be written: \(error); nothing acknowledged is lost: "
                    + "make room, then start the node again")
        case .device, .corrupt, .misuse, .aborted:
            Self(
                status: MetaSettings.logFailureStatus,
                reason: "\(place) could not be written: \(error); what the disk holds is unknown: "
                    + "the next start proves it, and recovers from the other nodes what is lost")
        }
    }
}
