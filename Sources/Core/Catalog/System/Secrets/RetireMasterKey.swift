import OrderedStorage
import Primitives
import Wire

/// Records that the cluster no longer needs a master key. The proposer must first read the group
/// table, then check every other group for secrets under the key.
///
/// The command is refused if slots are moving or have moved since the table was read, because a
/// secret could have moved from a group checked later to one checked earlier.
@Wire public struct RetireMasterKey: Command {
    public static let rules = CommandRules(
        tag: 194, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    public let key: MasterKeyID
    /// The version of the group table that the proposer read, or 0 if there was none.
    public let tableVersion: UInt64

    public enum Outcome: UInt8, CommandOutcome {
        case masterKeyRetired = 196
        /// The key isn't a former wrapping key, or still wraps secrets in group 0. Or slots are
        /// moving or have moved, so it may wrap secrets in other groups.
        case masterKeyNeeded = 197
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        if keys.retired.contains(self.key) { return .masterKeyRetired }
        let table = try entry.view.groupTable()
        guard table?.version ?? 0 == self.tableVersion, table?.moves.isEmpty ?? true else {
            return .masterKeyNeeded
        }
        guard let place = keys.former.firstIndex(of: self.key),
            keys.secretCount(under: self.key) == 0
        else { return .masterKeyNeeded }
        keys.former.remove(at: place)
        if keys.retired.count == CatalogLimits.masterKeys { keys.retired.removeFirst() }
        keys.retired.append(self.key)
        entry.secrets.setMasterKeys(keys)
        return .masterKeyRetired
    }
}
