import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the last complete backup.
@Wire public struct BackupStatus: WireMessage, Equatable {

    /// When the backup began. It has every write that was acknowledged before.
    public let time: Timestamp
    /// The interval of the schedule that created it, or `nil` if an operator did.
    public let interval: Duration?
    /// The master keys that open its repository.
    @Limit(255) public let masterKeys: [MasterKeyID]

    private var isWellFormed: Bool { (self.interval ?? .zero) <= .seconds(UInt32.max) }
}

/// Records a complete backup, unless a later one is recorded that isn't dated in the future.
@Wire public struct RecordBackup: Command {
    public static let rules = CommandRules(
        tag: 167, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    @Label("_") public let status: BackupStatus

    public enum Outcome: UInt8, CommandOutcome {
        case backupRecorded = 168
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let last = (try entry.view.backupStatus() ?? self.status).time
        if self.status.time >= last || last > entry.now + GroupClock.tolerance {
            entry.put(Tables.backupStatus.key, self.status)
        }
        return .backupRecorded
    }
}
