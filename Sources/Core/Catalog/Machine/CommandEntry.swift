import Primitives
import Wire

/// The payload that early builds logged: commands, which each replica evaluates. Their clusters may
/// still have such entries to replay. No leader writes one; see `RowEntry`.
package struct CommandEntry: Equatable, Sendable {
    /// The leader's wall-clock time.
    package let timestamp: Timestamp
    package let commands: [CatalogCommand]

    static let formatVersion: UInt8 = 4

    package init(timestamp: Timestamp, commands: [CatalogCommand]) {
        self.timestamp = timestamp
        self.commands = commands
    }
}

extension CommandEntry: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.timestamp)
        writer.writeArray(self.commands) { $0.writeBytes($1.encoded) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.timestamp = try reader.readTimestamp()
        self.commands = try reader.readArray(
            field: "commands", limit: CatalogLimits.commandsPerEntry
        ) { (reader) throws(FormatError) in
            CatalogCommand(reading: try reader.readBytes(field: "command"))
        }
    }
}
