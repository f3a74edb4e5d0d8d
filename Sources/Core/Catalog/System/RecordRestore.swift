import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the latest restore from a backup.
///
/// A restore is a slot move whose source is a backup. The operator's process drives it:
///
/// 1. Group 0 assigns it an epoch, and refuses slot moves until it ends (`RecordRestore`).
/// 2. Each data group gives up its slots, provided that they are unused (`VacateSlots`).
/// 3. The groups erase their rows (`ClearImport`), and import those of the backup (`ImportRows`) as
///    `RestorePlan` rewrites them.
/// 4. Once all groups have all rows, they adopt the slots (`AdoptSlots`).
/// 5. The files that need a chunk which the backup lacks are deleted.
///
/// Every step can be repeated. A restore of another backup gets a later epoch, which fences this
/// one.
@Wire public struct Restore: WireMessage, Equatable {
    /// Identifies the backup, in at most 256 bytes.
    @Limit(Self.maxSourceBytes) public let source: String
    /// The epoch in which the groups adopt the restored slots.
    public let epoch: Epoch
    public let started: Timestamp
    public internal(set) var isFinished = false

    fileprivate static let maxSourceBytes = 256
}

/// Records that a restore has started or finished.
@Wire public struct RecordRestore: Command {
    public static let rules = CommandRules(
        tag: 173, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    /// See `Restore.source`.
    @Limit(Restore.maxSourceBytes) public let source: String
    public let isFinished: Bool

    public enum Outcome: UInt8, CommandOutcome {
        case restoreRecorded = 173
        /// A slot move is in progress, or another restore has replaced the one that is to finish.
        case slotsBusy = 174
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if var restore = try entry.view.restore(), restore.source == self.source {
            restore.isFinished = restore.isFinished || self.isFinished
            entry.put(Tables.restore.key, restore)
            return .restoreRecorded
        }
        guard !self.isFinished, var table = try entry.view.groupTable(), table.moves.isEmpty else {
            return .slotsBusy
        }
        table.epoch = Epoch(table.epoch.rawValue &+ 1)
        entry.system.setMoves(in: table)
        let restore = Restore(source: self.source, epoch: table.epoch, started: entry.now)
        entry.put(Tables.restore.key, restore)
        return .restoreRecorded
    }
}

/// Returns the latest restore, or `.absent` if there never was one.
@Wire public struct RestoreQuery: Query {
    public static let rules = QueryRules(tag: 173, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Restore> {
        QueryResult(try view.restore())
    }
}
