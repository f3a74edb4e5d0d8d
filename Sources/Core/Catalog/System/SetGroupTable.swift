import OrderedStorage
import Primitives
import Wire

/// Replaces the table's groups and slot assignments if `expected` is still its version. Slot moves
/// in progress are unaffected.
@Wire public struct SetGroupTable: Command {
    public static let rules = CommandRules(
        tag: 178, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    public let expected: UInt64
    public let table: GroupTable

    @Wire public enum Outcome: CommandOutcome {
        @Tag(72) case groupTableSet(version: UInt64)
        /// The current version isn't `expected`, or the new version isn't greater.
        @Tag(73) case groupTableChanged(current: UInt64)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let current = try entry.view.groupTable()
        if current == self.table { return .groupTableSet(version: self.table.version) }
        let version = current?.version ?? 0
        guard version == self.expected, self.table.version > version else {
            return .groupTableChanged(current: version)
        }
        // Keep the moves and never lower the epoch: only slot-move commands change them.
        var table = self.table
        table.epoch = max(table.epoch, current?.epoch ?? table.epoch)
        table.moves = current?.moves ?? []
        entry.put(Tables.groupTable.key, table)
        return .groupTableSet(version: self.table.version)
    }
}
