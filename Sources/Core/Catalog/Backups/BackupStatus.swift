import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the last backup.
@Wire public struct BackupStatus: WireMessage, Equatable {
    public static let maxHeads = 16

    /// When the backup began. It has every write that was acknowledged before.
    public let time: Timestamp
    /// The interval of the schedule that created it, or `nil` if an operator did.
    public let interval: Duration?
    /// The master keys that open its repository.
    @Limit(255) public let masterKeys: [MasterKeyID]
    /// How many chunks it lacks, because no store supplied them.
    public var missingChunks: UInt64 = 0
    /// Counts the changes of this row. Times can't order them, since a clock may be wrong.
    public var revision: UInt64 = 0
    /// The cluster's repositories, most recently used first.
    @Limit(Self.maxHeads) public var heads: [BackupHead] = []

    private var isWellFormed: Bool { (self.interval ?? .zero) <= .seconds(UInt32.max) }
}

/// What the cluster remembers about one repository.
@Wire public struct BackupHead: WireMessage, Equatable {
    public static let maxNameBytes = 64

    public let repository: UInt64
    /// The last backup that this cluster made there.
    @Limit(Self.maxNameBytes) public var newest: String?
    /// A later one, whose file it may have written.
    @Limit(Self.maxNameBytes) public var pending: String?
    /// A backup that it didn't make. Nothing is pruned until the operator confirms.
    @Limit(Self.maxNameBytes) public var foreign: String?
    /// When a backup last found damage there, unless a full verification has found none since.
    public var damaged: Timestamp?
    /// The default retention of the repository's bucket at the last backup.
    public var lockDays: UInt32 = 0
    public var isComplianceLock: Bool = false
    /// The number of backups that the repository must still have.
    public var keptCount: UInt32 = 0
}

/// Replaces the `BackupStatus`, unless a later revision is recorded.
@Wire public struct RecordBackup: Command {
    public static let rules = CommandRules(
        tag: 167, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    @Label("_") public let status: BackupStatus

    public enum Outcome: UInt8, CommandOutcome {
        case backupRecorded = 168
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if try entry.view.backupStatus().map({ $0.revision < self.status.revision }) ?? true {
            entry.put(Tables.backupStatus.key, self.status)
        }
        return .backupRecorded
    }
}
