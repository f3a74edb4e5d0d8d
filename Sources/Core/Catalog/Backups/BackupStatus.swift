import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the last complete backup.
package struct BackupStatus: Equatable, Sendable {
    static let key = [CatalogKeys.Kind.backupStatus.rawValue]

    /// When the backup began. It has every write that was acknowledged before.
    package let time: Timestamp
    /// The interval of the schedule that created it, or `nil` if an operator did.
    package let interval: Duration?
    /// The master keys that open its repository.
    package let masterKeys: [MasterKeyID]

    package init(time: Timestamp, interval: Duration?, masterKeys: [MasterKeyID]) {
        self.time = time
        self.interval = interval
        self.masterKeys = masterKeys
    }
}

/// Records a complete backup, unless a later one is recorded that isn't dated in the future.
package struct RecordBackup: Command {
    package static let rules = CommandRules(
        tag: 167, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    package let status: BackupStatus

    package init(_ status: BackupStatus) { self.status = status }

    package enum Outcome: UInt8, CommandOutcome {
        case backupRecorded = 168
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let last = (try entry.view.backupStatus() ?? self.status).time
        if self.status.time >= last || last > entry.now + GroupClock.tolerance {
            entry.put(CatalogFamilies.rows, BackupStatus.key, self.status.row)
        }
        return .backupRecorded
    }
}

extension RecordBackup: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.status) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try BackupStatus(from: &reader))
    }
}

extension BackupStatus: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.time)
        writer.writeOptional(self.interval) { $0.write(UInt32(clamping: $1.components.seconds)) }
        writer.writeArray(self.masterKeys) { $0.writeRaw($1.bytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.time = try reader.readTimestamp()
        self.interval = try reader.readOptional { reader throws(FormatError) in
            .seconds(try reader.read(UInt32.self))
        }
        self.masterKeys = try reader.readArray(field: "master keys", limit: 255) {
            reader throws(FormatError) in try reader.readMasterKeyID()
        }
    }
}
