package import OrderedStorage
package import Primitives
internal import Wire

/// Records that nothing in the cluster needs a master key any more. The proposer must first read
/// the group table, and then ask every other group for secrets under the key.
///
/// The command is refused if slots are moving, or have moved since the table was read. A secret may
/// then have moved from a group that was asked later to one that was asked earlier.
package struct RetireMasterKey: Command {
    package static let rules = CommandRules(
        tag: 194, scope: .systemGroup, proposer: .leader, mayRepeat: true)

    package let key: MasterKeyID
    /// The version of the group table that was read first. 0 if there was none.
    package let tableVersion: UInt64

    package init(key: MasterKeyID, tableVersion: UInt64) {
        self.key = key
        self.tableVersion = tableVersion
    }

    package enum Outcome: UInt8, CommandOutcome {
        case masterKeyRetired = 196
        /// The key is in force, was never replaced, or wraps secrets of group 0. Or slots are
        /// moving or have moved, so that it may wrap secrets of other groups.
        case masterKeyNeeded = 197
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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

extension RetireMasterKey: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeRaw(self.key.bytes)
        writer.write(self.tableVersion)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(key: try reader.readMasterKeyID(), tableVersion: try reader.read())
    }
}
