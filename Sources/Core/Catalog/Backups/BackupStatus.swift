import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the last complete backup.
@Wire package struct BackupStatus: WireMessage, Equatable {

    /// When the backup began. It has every write that was acknowledged before.
    package let time: Timestamp
    /// The interval of the schedule that created it, or `nil` if an operator did.
    package let interval: Duration?
    /// The master keys that open its repository.
    @Limit(255) package let masterKeys: [MasterKeyID]

    private var isWellFormed: Bool { (self.interval ?? .zero) <= .seconds(UInt32.max) }
}

/// Records a complete backup, unless a later one is recorded that isn't dated in the future.
@Wire package struct RecordBackup: Command {
    package static let rules = CommandRules(
        tag: 167, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    @Label("_") package let status: BackupStatus

    package enum Outcome: UInt8, CommandOutcome {
        case backupRecorded = 168
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let last = (try entry.view.backupStatus() ?? self.status).time
        if self.status.time >= last || last > entry.now + GroupClock.tolerance {
            entry.put(Tables.backupStatus.key, self.status)
        }
        return .backupRecorded
    }
}
