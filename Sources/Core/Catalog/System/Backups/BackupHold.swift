import OrderedStorage
import Primitives
import Wire

/// A group's record of the process that is creating or pruning backups.
///
/// Until it expires, a data group authorizes no deletions, so the chunks of the backup's rows stay
/// readable. In group 0 it keeps other such processes out. The row outlives the hold.
@Wire public struct BackupHold: WireMessage, Equatable {
    /// How long a hold lasts unless it is renewed.
    public static let lifetime = Duration.seconds(60)

    /// A random number that the process has chosen.
    public let holder: UInt64
    public let expires: Timestamp

    var lifespan: Lifespan { Lifespan(until: self.expires, for: Self.lifetime) }
}

/// Acquires, renews or releases a group's `BackupHold`.
@Wire public struct SetBackupHold: Command {
    public static let rules = CommandRules(
        tag: 166, scope: .anyGroup, proposer: .metaNode, isIdempotent: true)

    /// Raw values never change.
    public enum Action: UInt8, WireMessage {
        /// Refused while another process's hold is valid.
        case acquire = 1
        /// Refused if another process has acquired the hold since.
        case renew = 2
        case release = 3
        /// Like `renew`, but also refused once the hold has expired.
        case extend = 4
    }

    @Label("_") public let action: Action
    public let holder: UInt64

    public enum Outcome: UInt8, CommandOutcome {
        case backupHoldSet = 166
        case backupHoldTaken = 167
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let before = try entry.view.backupHold()
        let isFree = before.map { entry.clock.hasEnded($0.lifespan) } ?? true
        guard before?.holder == self.holder || (self.action == .acquire && isFree) else {
            return .backupHoldTaken
        }
        if self.action == .extend, isFree { return .backupHoldTaken }
        let expires =
            self.action == .release ? Timestamp(milliseconds: 0) : entry.now + BackupHold.lifetime
        entry.put(Tables.backupHold.key, BackupHold(holder: self.holder, expires: expires))
        return .backupHoldSet
    }
}
