import Consensus
import OrderedStorage
import Primitives

/// The reason why the meta role ends its process.
struct MetaExit: Sendable {
    let status: Int32
    /// The message for the operator.
    let reason: String

    /// Returns the exit for damaged local metadata.
    static func damaged(_ reason: String) -> Self {
        Self(
            status: MetaSettings.damagedStatus,
            reason: "\(reason); this node's copy of the metadata is damaged: the next start "
                + "recovers it from the other nodes")
    }

    /// Returns the exit for proof that a group's log is inconsistent.
    static func inconsistent(_ error: ReplicaError, in group: GroupID) -> Self {
        switch error {
        case .commitContradicted, .secondLeader:
            // The log itself looks intact, so after a restart this node would vote and drop
            // acknowledged entries. Leave everything as it is until an operator has found out which
            // side lost data.
            Self(
                status: MetaSettings.rolledBackStatus,
                reason: "group \(group): \(error); two majorities made conflicting decisions, so "
                    + "this node or another one has lost data. Keep this directory until you "
                    + "know which")
        case .diverged, .malformedEntries, .damagedStorage:
            .damaged("group \(group): \(error)")
        }
    }

    /// Returns the exit for a failed write to `place`. After a full disk, the write was not
    /// acknowledged and recovery drops its torn end. That must not count as damage, because a
    /// cluster's disks tend to fill together. Any other error leaves the disk's contents uncertain.
    static func writeFailed(_ place: String, _ error: StoreError) -> Self {
        switch error {
        case .full:
            Self(
                status: MetaSettings.diskFullStatus,
                reason: "\(place) could not be written: \(error); nothing acknowledged is lost: "
                    + "free some disk space, then restart the node")
        case .corrupt: .damaged("\(place): \(error)")
        case .device, .misuse, .aborted:
            Self(
                status: MetaSettings.logFailureStatus,
                reason: "\(place) could not be written: \(error); the disk's contents are "
                    + "uncertain: the next start verifies them and recovers from the other nodes")
        }
    }
}
