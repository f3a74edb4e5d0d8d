package import OrderedStorage
package import Primitives
internal import Wire

/// Group 0's record of the last complete backup.
package struct BackupStatus: Equatable, Sendable {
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

extension CatalogView {
    /// Returns the record of the last backup, or `nil` if there has been none.
    package func backupStatus() throws(StoreError) -> BackupStatus? {
        try self.row(CatalogFamilies.rows, [CatalogKeys.Kind.backupStatus.rawValue])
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
